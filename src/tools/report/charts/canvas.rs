//! Shapes, and their rendering with `plotters` as SVG text or PNG bytes.
//!
//! A chart is laid out once, as a list of shapes measured in pixels of the final image, and both
//! formats draw that list. Both draw at [`SUPERSAMPLING`] times the size: the SVG gets half-pixel
//! coordinates, and the PNG is downsampled, which smooths its edges. The font is bundled, so no
//! system font library is needed. SVG text remains text, in the viewer's sans-serif font.

use super::pixels::halve;
use plotters::prelude::*;
use plotters::style::text_anchor::{HPos, Pos, VPos};

/// The supersampling factor: drawn pixels per image pixel, in each direction.
const SUPERSAMPLING: u32 = 2;
/// The font family in both formats. It resolves to the bundled font in a PNG, and to the viewer's
/// in an SVG.
const FAMILY: &str = "sans-serif";
/// The ratio of line height to font size. The conversion is needed because `plotters` sizes a font
/// by its line height, whereas a browser uses the font size.
const LINE_HEIGHT: f64 = 1.24;

/// A stretch of white pixels.
static BLANK: [u8; 4096] = [0xFF; 4096];

/// A position or a size, in pixels.
pub(crate) type Point = (f64, f64);

/// An RGB colour.
pub(crate) type Colour = RGBColor;

/// The horizontal alignment of a text relative to its position.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Anchor {
    Start,
    Middle,
    End,
    /// Centered, and turned so that the text runs upward.
    Upward,
}

/// A drawing primitive. Coordinates are measured from the top left corner.
#[derive(Clone, Debug)]
pub(crate) enum Shape {
    /// A filled rectangle from corner to corner.
    Rect { from: (f64, f64), to: (f64, f64), colour: Colour, alpha: f64 },
    /// A polyline whose segments are horizontal or vertical.
    Line { points: Vec<(f64, f64)>, width: f64, colour: Colour },
    /// A filled polygon.
    Polygon { points: Vec<(f64, f64)>, colour: Colour, alpha: f64 },
    /// A filled circle.
    Dot { at: (f64, f64), radius: f64, colour: Colour, alpha: f64 },
    /// A line of text, centred vertically on `at`.
    Text { at: (f64, f64), text: String, size: f64, anchor: Anchor, colour: Colour },
}

/// Returns a function that gives the point `back` pixels before `to` and `aside` pixels beside the
/// line from `from` to `to`.
pub(crate) fn along(from: Point, to: Point) -> impl Fn(f64, f64) -> Point {
    let (from_x, from_y) = from;
    let (to_x, to_y) = to;
    let (dx, dy) = (to_x - from_x, to_y - from_y);
    let length = (dx * dx + dy * dy).sqrt().max(1e-9);
    let (x, y) = (dx / length, dy / length);
    move |back, aside| (to_x - x * back - y * aside, to_y - y * back + x * aside)
}

/// Returns a straight line in any direction.
pub(crate) fn segment(from: Point, to: Point, width: f64, colour: Colour) -> Shape {
    let end = along(from, to);
    let start = along(to, from);
    let half = width / 2.0;
    let points = vec![end(0.0, half), end(0.0, -half), start(0.0, half), start(0.0, -half)];
    Shape::Polygon { points, colour, alpha: 1.0 }
}

/// Returns the width of `text` at the font size `size`, in pixels.
pub(crate) fn text_width(text: &str, size: f64) -> f64 {
    register();
    // Measure at a larger size, because `plotters` rounds to whole units.
    let layout = (FAMILY, size * LINE_HEIGHT * 8.0).into_font().layout_box(text);
    layout.map_or(0.0, |(_, (width, _))| f64::from(width) / 8.0)
}

/// Renders `shapes` as an SVG document, with a title for screen readers.
pub(crate) fn svg(shapes: &[Shape], (width, height): (u32, u32), title: &str) -> String {
    let (fine_width, fine_height) = (width * SUPERSAMPLING, height * SUPERSAMPLING);
    let mut body = String::new();
    draw(SVGBackend::with_string(&mut body, (fine_width, fine_height)), shapes, true);
    // The opening tag has the supersampled size. Replace it with one that has the display size.
    let (_, rest) = body.split_once('>').expect("an SVG document opens with a tag");
    let title = crate::format::escape(title);
    format!(
        "<svg width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {} {}\" role=\"img\" \
         xmlns=\"http://www.w3.org/2000/svg\">\n<title>{title}</title>{rest}",
        fine_width, fine_height
    )
}

/// Renders PNG files. The buffers, which have several megabytes, are reused.
#[derive(Default)]
pub(crate) struct PngRenderer {
    supersampled: Vec<u8>,
    image: Vec<u8>,
}

impl PngRenderer {
    /// Renders `shapes` as a PNG file. The first shape must be a white background.
    pub(crate) fn render(&mut self, shapes: &[Shape], (width, height): (u32, u32)) -> Vec<u8> {
        const { assert!(SUPERSAMPLING == 2) };
        let (fine_width, fine_height) = (width * SUPERSAMPLING, height * SUPERSAMPLING);
        let is_white = matches!(shapes, [Shape::Rect { colour: WHITE, alpha: 1.0, .. }, ..]);
        assert!(is_white, "the buffer is white, so the background need not be painted");

        let len = fine_width as usize * fine_height as usize * 3;
        self.supersampled.clear();
        // `resize` would write one byte at a time, because this crate is not optimized.
        for start in (0..len).step_by(BLANK.len()) {
            self.supersampled.extend_from_slice(&BLANK[..BLANK.len().min(len - start)]);
        }
        let buffer = &mut self.supersampled[..];
        draw(BitMapBackend::with_buffer(buffer, (fine_width, fine_height)), &shapes[1..], false);
        self.image.clear();
        halve(buffer, fine_width as usize, &mut self.image);

        let mut bytes = Vec::new();
        let mut encoder = png::Encoder::new(&mut bytes, width, height);
        encoder.set_color(png::ColorType::Rgb);
        encoder.set_depth(png::BitDepth::Eight);
        encoder.set_compression(png::Compression::Fast);
        let mut writer = encoder.write_header().expect("writing into memory cannot fail");
        writer.write_image_data(&self.image).expect("as many bytes as the header says");
        writer.finish().expect("writing into memory cannot fail");
        bytes
    }
}

/// Returns the font in which text of the given size is drawn into a supersampled image.
fn font(size: f64) -> FontDesc<'static> {
    (FAMILY, size * LINE_HEIGHT * f64::from(SUPERSAMPLING)).into_font()
}

#[cfg(target_family = "wasm")]
fn register() {
    unreachable!("`plotters` cannot load a font in WebAssembly, so the playground draws no charts");
}

#[cfg(not(target_family = "wasm"))]
fn register() {
    static FONT: &[u8] = include_bytes!("../fonts/DejaVuSans.ttf");
    static REGISTER: std::sync::Once = std::sync::Once::new();
    REGISTER.call_once(|| {
        let outcome = plotters::style::register_font(FAMILY, FontStyle::Normal, FONT);
        assert!(outcome.is_ok(), "the shipped font file is a font");
    });
}

/// Converts a position to supersampled pixels.
fn fine((x, y): Point) -> (i32, i32) {
    let scale = f64::from(SUPERSAMPLING);
    ((x * scale).round() as i32, (y * scale).round() as i32)
}

fn draw(backend: impl DrawingBackend, shapes: &[Shape], is_svg: bool) {
    register();
    let area = backend.into_drawing_area();
    for shape in shapes {
        let outcome = match shape {
            Shape::Rect { from, to, colour, alpha } => {
                let style = colour.mix(*alpha).filled();
                area.draw(&Rectangle::new([fine(*from), fine(*to)], style))
            }
            Shape::Polygon { points, colour, alpha } => {
                let points = Vec::from_iter(points.iter().map(|&point| fine(point)));
                area.draw(&Polygon::new(points, colour.mix(*alpha).filled()))
            }
            Shape::Dot { at, radius, colour, alpha } => {
                let style = colour.mix(*alpha).filled();
                let radius = (radius * f64::from(SUPERSAMPLING)).round() as i32;
                area.draw(&Circle::new(fine(*at), radius, style))
            }
            Shape::Line { points, width, colour } if is_svg => {
                let stroke = (width * f64::from(SUPERSAMPLING)).round() as u32;
                let points: Vec<_> = points.iter().map(|&point| fine(point)).collect();
                area.draw(&PathElement::new(points, colour.stroke_width(stroke)))
            }
            Shape::Line { points, width, colour } => {
                let style = colour.filled();
                points.windows(2).try_for_each(|pair| {
                    area.draw(&Rectangle::new(segment_rect(pair[0], pair[1], *width), style))
                })
            }
            Shape::Text { at: (x, y), text, size, anchor, colour } => {
                let horizontal = match anchor {
                    Anchor::Start => HPos::Left,
                    Anchor::Middle | Anchor::Upward => HPos::Center,
                    Anchor::End => HPos::Right,
                };
                let mut style = TextStyle::from(font(*size)).color(colour);
                if *anchor == Anchor::Upward {
                    style = style.transform(FontTransform::Rotate270);
                }
                // Bitmap text sits slightly high, because its box includes the descenders.
                let y = if is_svg { *y } else { y + size * 0.1 };
                let alignment = Pos::new(horizontal, VPos::Center);
                area.draw(&Text::new(text.as_str(), fine((*x, y)), style.pos(alignment)))
            }
        };
        outcome.expect("drawing in memory cannot fail");
    }
    area.present().expect("drawing in memory cannot fail");
}

/// Returns the rectangle covered by a horizontal or vertical segment, including the line's corners.
fn segment_rect((from_x, from_y): Point, (to_x, to_y): Point, width: f64) -> [(i32, i32); 2] {
    let half = width / 2.0;
    let (left, top) = fine((from_x.min(to_x) - half, from_y.min(to_y) - half));
    let (right, bottom) = fine((from_x.max(to_x) + half, from_y.max(to_y) + half));
    [(left, top), (right - 1, bottom - 1)] // `plotters` includes the far corner.
}
