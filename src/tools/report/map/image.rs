//! Draws each layout of the map as an image.

use super::Map;
use super::nodes::{Node, SUBNETS_MAX};
use super::places::{Form, MapLayout, Place};
use crate::charts::canvas::{Anchor, Colour, Point, Shape, along, segment, svg, text_width};
use crate::charts::chart::{Chart, Placement, WIDTH};
use crate::charts::draw::{AXIS, INK, MARGIN, PALETTE, SOFT, TEXT, shorten, text};
use crate::format::pluralize;
use plotters::style::RGBColor;
use winstorm_scenario::Plan;

/// The size above which a layout is drawn smaller, in pixels.
const AREA_MAX: Point = (2400.0, 1500.0);
/// The scale at which a small layout is drawn.
const SCALE_MAX: f64 = 1.3;
/// The scale below which a frame is drawn as one box, without its members.
const DETAILED_FROM: f64 = 0.9;
/// The size of the text in a box at a scale of 1.
const LABEL: f64 = 12.0;
/// The largest size of the name of a frame that is drawn as one box.
const NAME_MAX: f64 = 24.0;
/// The distance between two lines of text, as a multiple of their size.
const LINE_SPACING: f64 = 1.3;
/// The height reserved for the title and the legend.
const TOP: f64 = 112.0;
/// The size in pixels to which the bare [`picture`] of a small network is fitted.
const PICTURE: Point = (600.0, 480.0);
/// The size of the text in a [`picture`], which is usually shown somewhat smaller than it is drawn.
const PICTURE_LABEL: f64 = 13.0;
/// The width above which the members of the frames in a [`picture`] would be too small to read.
const PICTURE_DETAILED_MAX: f64 = 2.0 * PICTURE.0;
const FLOW: Colour = PALETTE[1];

/// The appearance of one kind of node.
#[derive(Copy, Clone)]
struct Style {
    /// The name in the legend.
    name: &'static str,
    fill: Colour,
    border: Colour,
}

/// Returns the network diagram, followed by the replication diagrams.
pub(crate) fn diagrams(plan: &Plan, subtitle: &str) -> Vec<Chart> {
    let Map { nodes, layouts } = Map::new(plan, &[]);
    if nodes.is_empty() {
        return Vec::new();
    }
    let hosts = pluralize(plan.host_count() as u64, "host");
    let subnets = pluralize(plan.subnets.len() as u64, "subnet");
    let note = if plan.subnets.len() > SUBNETS_MAX { " (only a part is shown)" } else { "" };
    let mut charts = Vec::new();
    for (index, layout) in layouts.iter().enumerate() {
        let (name, title, arrows) = match index {
            0 => ("network", format!("Network: {hosts} on {subnets}{note}"), &[][..]),
            _ => ("replication", format!("{}{note}", layout.title), &layout.arrows[..]),
        };
        let (shapes, size) = draw(&nodes, layout, arrows);
        charts.push(Chart::drawing(
            name,
            [title, subtitle.into()],
            Placement::Network,
            shapes,
            size,
        ));
    }
    charts
}

/// Returns the network as an SVG element without title, legend or margins, or `None` if it is empty.
///
/// The element has a `viewBox`. A small cluster is readable at a width of about 520 pixels.
pub(crate) fn picture(plan: &Plan) -> Option<String> {
    let Map { nodes, layouts } = Map::within(PICTURE, plan, &[]);
    if nodes.is_empty() {
        return None;
    }
    let layout = &layouts[0];
    let is_detailed = layout.width <= PICTURE_DETAILED_MAX;
    let scale = if is_detailed { 1.0 } else { PICTURE.0 / layout.width };
    let (shapes, _) = draw_map(&nodes, layout, &[], (1.0, 1.0), scale, PICTURE_LABEL, is_detailed);
    let [width, height] = [layout.width, layout.height].map(|length| (length * scale) as u32 + 2);
    Some(svg(&shapes, (width, height), "The network"))
}

/// Returns the shapes of `layout` with `arrows` and a legend, and the size of the image.
fn draw(nodes: &[Node], layout: &MapLayout, arrows: &[[usize; 2]]) -> (Vec<Shape>, (u32, u32)) {
    let (width_max, height_max) = AREA_MAX;
    let scale = SCALE_MAX.min(width_max / layout.width).min(height_max / layout.height);
    let width = (layout.width * scale + 2.0 * MARGIN).max(f64::from(WIDTH)).ceil();
    let origin = ((width - layout.width * scale) / 2.0, TOP);
    let (mut out, styles) = draw_map(
        nodes,
        layout,
        arrows,
        origin,
        scale,
        LABEL * scale.max(1.0),
        scale >= DETAILED_FROM,
    );
    legend(&mut out, &styles, !arrows.is_empty());
    (out, (width as u32, (TOP + layout.height * scale + MARGIN) as u32))
}

/// Returns the shapes of `layout` with `arrows` at the given position, and the styles that they use.
fn draw_map(
    nodes: &[Node],
    layout: &MapLayout,
    arrows: &[[usize; 2]],
    (left, top): Point,
    scale: f64,
    text_size: f64,
    is_detailed: bool,
) -> (Vec<Shape>, Vec<Style>) {
    let place_of = |node: usize| {
        let Place { x, y, width, height, form } = layout.places[node]?;
        let (width, height) = (width * scale, height * scale);
        let place = Place { x: left + x * scale, y: top + y * scale, width, height, form };
        (is_detailed || form != Form::Member).then_some(place)
    };
    let ends = |pair: &[usize; 2]| pair.map(|node| place_of(node).expect("lines end at boxes"));

    let mut lines = Vec::new();
    for [from, to] in layout.cables.iter().map(ends) {
        lines.push(segment(from.center(), to.center(), 2.5, AXIS));
    }
    for [from, to] in arrows.iter().map(ends) {
        arrow(&mut lines, exit(&from, to.center()), exit(&to, from.center()));
    }
    // Frames precede their members, so the members are drawn on top.
    let (mut sites, mut boxes, mut styles) = (Vec::new(), Vec::new(), Vec::new());
    for (index, node) in nodes.iter().enumerate() {
        let Some(place) = place_of(index) else { continue };
        frame(
            if place.form == Form::Site { &mut sites } else { &mut boxes },
            &place,
            style_of(node),
        );
        labels(&mut boxes, node, &place, text_size, is_detailed);
        // The parts of a composite have its colors, and need no entry of their own in the legend.
        if styles.iter().all(|known: &Style| known.fill != style_of(node).fill) {
            styles.push(style_of(node));
        }
    }
    ([sites, lines, boxes].concat(), styles)
}

fn style_of(node: &Node) -> Style {
    let (name, fill, border) = match node.kind {
        "site" => ("site", RGBColor(0xF4, 0xF1, 0xEA), RGBColor(0x8C, 0x82, 0x6B)),
        "subnet" => ("subnet", RGBColor(0xEA, 0xF2, 0xFB), PALETTE[0]),
        "link" => ("link", RGBColor(0xFF, 0xF8, 0xE6), PALETTE[4]),
        "hosts" if node.is_server => {
            ("server", RGBColor(0xE2, 0xF4, 0xEC), RGBColor(0x0B, 0x6B, 0x4F))
        }
        "hosts" => ("other hosts", RGBColor(0xFF, 0xFF, 0xFF), SOFT),
        "router" => ("router", RGBColor(0xE3, 0xE6, 0xEA), SOFT),
        kind => (kind, RGBColor(0xF3, 0xEC, 0xFA), RGBColor(0x6B, 0x4B, 0x9A)),
    };
    Style { name, fill, border }
}

/// Writes the name of `node` into its place and, if `is_detailed` is set, its details.
fn labels(out: &mut Vec<Shape>, node: &Node, place: &Place, mut size: f64, is_detailed: bool) {
    let mut lines = vec![match node.kind {
        "subnet" | "hosts" | "router" | "link" => node.name.clone(),
        kind => format!("{kind} {}", node.name),
    }];
    let hosts = node.host_count();
    let (x, mut y) = place.center();
    match place.form {
        Form::Dot => return,
        // Unless it is drawn in detail, a site has no room for a title above its contents.
        Form::Site if !is_detailed => return,
        Form::Site => {
            let title = shorten(&lines[0], size + 1.0, place.width - 12.0);
            return text(
                out,
                (place.x + 8.0, place.y + size * 1.1),
                &title,
                size + 1.0,
                Anchor::Start,
                INK,
            );
        }
        _ if !is_detailed => {
            let fitting = size * (place.width - 12.0) / text_width(&lines[0], size);
            size = fitting.min(place.height / 2.0).clamp(size, NAME_MAX).floor();
        }
        Form::Frame => {
            lines = vec![[&lines[..], &node.details].concat().join("  ")];
            y = place.y + size * 1.1;
        }
        Form::Member | Form::Free => {
            if hosts > 1 {
                lines.push(pluralize(hosts.into(), "host"));
            }
            // The label of a link has room for one line below its name.
            match node.kind {
                "link" => lines.push(node.details.join(", ")),
                _ => lines.extend(node.details.iter().cloned()),
            }
        }
    }

    let room = place.width - 6.0;
    let has_spare_rows = is_detailed && place.form != Form::Frame;
    let rows_max = if has_spare_rows { (place.height / (size * LINE_SPACING)) as usize } else { 0 };
    let rows = wrap(&lines, size, room, rows_max);
    for (row, &(line, part)) in rows.iter().enumerate() {
        let offset = (row as f64 - (rows.len() - 1) as f64 / 2.0) * size * LINE_SPACING;
        let ink = if line == 0 { INK } else { SOFT };
        text(out, (x, y + offset), &shorten(part, size, room), size, Anchor::Middle, ink);
    }
}

/// Breaks the `lines` that are wider than `room` at their spaces, as long as that makes at most `rows_max`
/// rows. Returns each row with the index of its line.
fn wrap(lines: &[String], size: f64, room: f64, rows_max: usize) -> Vec<(usize, &str)> {
    let fits = |text: &str| text_width(text, size) <= room;
    let mut spare_rows = rows_max.saturating_sub(lines.len());
    let mut rows = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let mut rest = line.as_str();
        while spare_rows > 0
            && !fits(rest)
            && let Some((space, _)) = rest.rmatch_indices(' ').find(|&(at, _)| fits(&rest[..at]))
        {
            rows.push((index, &rest[..space]));
            rest = &rest[space + 1..];
            spare_rows -= 1;
        }
        rows.push((index, rest));
    }
    rows
}

fn legend(out: &mut Vec<Shape>, styles: &[Style], has_arrows: bool) {
    let (mut x, y) = (MARGIN, 84.0);
    for style in styles {
        let name = style.name;
        frame(out, &Place { x, y: y - 7.0, width: 22.0, height: 14.0, form: Form::Free }, *style);
        text(out, (x + 30.0, y), name, TEXT, Anchor::Start, INK);
        x += 56.0 + text_width(name, TEXT);
    }
    if has_arrows {
        arrow(out, (x, y), (x + 40.0, y));
        text(out, (x + 48.0, y), "direction in which records replicate", TEXT, Anchor::Start, INK);
    }
}

fn frame(out: &mut Vec<Shape>, place: &Place, style: Style) {
    for (inset, colour) in [(0.0, style.border), (1.5, style.fill)] {
        out.push(match place.form {
            Form::Dot => {
                let radius = (place.width / 2.0).max(4.0) - inset;
                Shape::Dot { at: place.center(), radius, colour, alpha: 1.0 }
            }
            _ => Shape::Rect {
                from: (place.x + inset, place.y + inset),
                to: (place.x + place.width - inset, place.y + place.height - inset),
                colour,
                alpha: 1.0,
            },
        });
    }
}

/// Returns the point just outside `place` on the line from its center toward `target`.
fn exit(place: &Place, (target_x, target_y): Point) -> Point {
    let (center_x, center_y) = place.center();
    let (x, y) = (target_x - center_x, target_y - center_y);
    let part = ((place.width / 2.0 + 4.0) / x.abs()).min((place.height / 2.0 + 4.0) / y.abs());
    (center_x + x * part, center_y + y * part)
}

fn arrow(out: &mut Vec<Shape>, from: Point, to: Point) {
    let (end, start) = (along(from, to), along(to, from));
    out.push(segment(start(6.0, 0.0), end(10.0, 0.0), 3.0, FLOW));
    out.push(Shape::Polygon {
        points: vec![to, end(15.0, 7.0), end(15.0, -7.0)],
        colour: FLOW,
        alpha: 1.0,
    });
}
