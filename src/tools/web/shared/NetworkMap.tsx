// The network map, with the state of every part at one moment. It can be moved and zoomed.
import type { ComponentChildren } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import type { MapLayout, Place } from "../generated/types";
import { followDrag, wheelZoom } from "./drag";
import { clamp } from "./format";
import { arrow, bounds, center, outermost, overlaps, type Point, polyline, type Rect } from "./geometry";
import { elide, widthOf } from "./label";
import { fitLines, frameState, isDamaged, type NodeState, nodeStates, titleOf } from "./nodeState";
import { type MapNode, type Picture, sizeOf, TONES } from "./picture";
import { useSize } from "./size";

const SCALE = {
  /** The scale below which the names of subnets do not fit into their shapes. */
  named: 0.14,
  /** The scale below which a frame is drawn as one shape. */
  detailed: 0.45,
  /** The largest scale at which a part of the map is fitted into the window. */
  fittedMax: 1.15,
  /** The same limit for the damage, which needs its surroundings to be recognized. */
  damageMax: 0.75,
  max: 2.5,
};
/** The size of text at full scale, and the size on screen below which it never shrinks, in pixels. */
const FONT = { full: 12, min: 11 };
const LINE_HEIGHT = 1.25;
/** The free space around a fitted part of the map, in pixels on screen. */
const MARGIN = 10;
/** The largest number of replication arrows that are all drawn across the network. */
const ARROWS_MAX = 4;
/** The number of cables above which they are drawn faintly, so that the subnets stand out. */
const CABLES_MAX = 100;
/** The factor by which the label of a link may outgrow its place. */
const LINK_GROWTH_MAX = 1.5;
/** The distance in pixels that an arrow key moves the map. */
const KEY_STEP = 80;

const SYMBOLS = { "★": "master browser", "◆": "group owner" };

interface Props {
  picture: Picture;
  at: number;
  selected?: MapNode;
  /** Whether the map is part of a longer page, which the wheel scrolls unless Ctrl is held. */
  isEmbedded?: boolean;
  onSelect(node: MapNode): void;
  overlay?(layout: MapLayout): ComponentChildren;
}

/** The point of the layout that is in the middle of the window, and the magnification. */
interface Camera extends Point {
  scale: number;
}

/** A node that is drawn at the current scale. */
interface Shown {
  node: MapNode;
  index: number;
  place: Place;
  state: NodeState;
}

export function NetworkMap(props: Props) {
  const [chosen, setChosen] = useState(0);
  const { layouts } = props.picture;
  const layout = layouts[chosen] ?? layouts[0];
  if (!layout) return null;
  // Two partners have no shape worth a picture of their own.
  const offered = [...layouts.entries()].filter(([index, { arrows }]) => !index || new Set(arrows.flat()).size > 2);
  return (
    // Another network starts with a new camera. Another run of the same network keeps it.
    <MapWindow key={`${chosen} ${layout.width} ${layout.height} ${layout.places.length}`} layout={layout} {...props}>
      {offered.length > 1 &&
        offered.map(([index, { title }]) => (
          <button key={index} type="button" aria-pressed={layouts[index] === layout} onClick={() => setChosen(index)}>
            {title}
          </button>
        ))}
    </MapWindow>
  );
}

function MapWindow(props: Props & { layout: MapLayout; children: ComponentChildren }) {
  const { picture, layout, at, selected, isEmbedded, onSelect, overlay } = props;
  const { ref, width, height } = useSize();
  const states = useMemo(() => nodeStates(picture, at), [picture, at]);
  const fitted = (rect: Rect, scaleMax = SCALE.fittedMax): Camera => {
    const scale = Math.min((width - 2 * MARGIN) / rect.width, (height - 2 * MARGIN) / rect.height);
    return { ...center(rect), scale: clamp(scale, 0.01, scaleMax) };
  };
  const whole = fitted({ x: 0, y: 0, width: layout.width, height: layout.height });
  const damage = damagedArea(picture, layout, states);
  // A map that is too large to show any names opens on its damage.
  const firstDamage = useRef(damage).current;
  const [moved, setCamera] = useState<Camera>();
  const camera = moved ?? (whole.scale < SCALE.named && firstDamage ? fitted(firstDamage, SCALE.damageMax) : whole);
  const { scale } = camera;
  const visible: Rect = {
    x: camera.x - width / 2 / scale,
    y: camera.y - height / 2 / scale,
    width: width / scale,
    height: height / scale,
  };

  const move = (to: Camera) =>
    setCamera({ x: clamp(to.x, 0, layout.width), y: clamp(to.y, 0, layout.height), scale: to.scale });
  const pan = (dx: number, dy: number) => move({ x: camera.x - dx / scale, y: camera.y - dy / scale, scale });
  const zoom = (factor: number, pivot: Point = camera) => {
    const next = clamp(scale * factor, Math.min(whole.scale, SCALE.detailed) * 0.8, SCALE.max);
    const kept = scale / next;
    move({ x: pivot.x + (camera.x - pivot.x) * kept, y: pivot.y + (camera.y - pivot.y) * kept, scale: next });
  };
  const onWheel = (event: WheelEvent & { currentTarget: HTMLElement }) => {
    if (isEmbedded && !event.ctrlKey) return;
    event.preventDefault();
    const { left, top } = event.currentTarget.getBoundingClientRect();
    const pointer = { x: visible.x + (event.clientX - left) / scale, y: visible.y + (event.clientY - top) / scale };
    zoom(wheelZoom(event), pointer);
  };
  const keys: Record<string, () => void> = {
    "+": () => zoom(1.5),
    "=": () => zoom(1.5),
    "-": () => zoom(1 / 1.5),
    "0": () => setCamera(whole),
    ArrowLeft: () => pan(KEY_STEP, 0),
    ArrowRight: () => pan(-KEY_STEP, 0),
    ArrowUp: () => pan(0, KEY_STEP),
    ArrowDown: () => pan(0, -KEY_STEP),
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (!keys[event.key] || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    keys[event.key]?.();
  };

  const isDetailed = scale >= SCALE.detailed;
  const shown = useMemo(() => shownNodes(picture, layout, states, isDetailed), [picture, layout, states, isDetailed]);
  const arrows = useMemo(
    () => shownArrows(picture, layout, isDetailed, selected),
    [picture, layout, isDetailed, selected],
  );
  // The nodes are not drawn again while the map only moves, so their handlers must not capture the camera.
  const handlers = useRef({ onClick(_: Shown) {}, onFocus(_: Shown) {} });
  handlers.current = {
    onClick({ node, place }) {
      if (["site", "frame"].includes(place.form) && !isDetailed) setCamera(fitted(place));
      onSelect(node);
    },
    onFocus({ place }) {
      if (!overlaps(place, visible)) setCamera({ ...center(place), scale });
    },
  };
  const fontSize = Math.max(FONT.full, FONT.min / scale);
  const drawing = useMemo(
    () => (
      <>
        {shown.filter(({ place }) => place.form === "site").map(frame)}
        <Cables layout={layout} shown={shown} selected={selected} />
        {shown.filter(({ place }) => place.form === "frame" && isDetailed).map(frame)}
        <svg width={layout.width} height={layout.height} aria-hidden="true">
          <marker id="arrowhead" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="6" markerHeight="6" orient="auto">
            <path d="M0 0L8 4L0 8Z" />
          </marker>
          {arrows.map((path) => (
            <path key={path} class="flow" d={path} marker-end="url(#arrowhead)" />
          ))}
        </svg>
        {shown.map((item) => (
          <NodeButton
            key={item.index}
            item={item}
            isTitle={item.place.form === "site" || (item.place.form === "frame" && isDetailed)}
            isSelected={item.node === selected}
            fontSize={fontSize}
            onClick={() => handlers.current.onClick(item)}
            onFocus={() => handlers.current.onFocus(item)}
          />
        ))}
        {shown.map(
          ({ index, place, state }) => state.isCutOff && <div key={index} class="cut" style={position(place)} />,
        )}
      </>
    ),
    [layout, shown, arrows, selected, isDetailed, fontSize],
  );
  const level = isDetailed ? "" : scale < SCALE.named ? "is-far is-nameless" : "is-far";
  const transform = `scale(${scale}) translate(${-visible.x}px,${-visible.y}px)`;
  return (
    <div
      class="map"
      style={`--natural-height:${layout.height * SCALE.fittedMax}px`}
      role="application"
      aria-label="Map"
      onKeyDown={onKeyDown}
    >
      <div ref={ref} class="viewport" onWheel={onWheel} onPointerDown={(event) => followDrag(event, { onMove: pan })}>
        {width > 0 && (
          <div class={`world ${level}`} style={`transform:${transform};--pixel:${1 / scale}px;font-size:${fontSize}px`}>
            {drawing}
            {overlay?.(layout)}
          </div>
        )}
      </div>
      <div class="map-tools">
        <Legend shown={shown.filter(({ place }) => overlaps(place, visible))} hasArrows={arrows.length > 0} />
        {props.children}
        {damage && fitted(damage, SCALE.damageMax).scale > whole.scale * 1.2 && (
          <button type="button" onClick={() => setCamera(fitted(damage, SCALE.damageMax))}>
            Damage
          </button>
        )}
        <button type="button" title="Key: 0" onClick={keys["0"]}>
          Whole map
        </button>
        <button type="button" aria-label="Zoom out of the map" title="Key: −" onClick={keys["-"]}>
          −
        </button>
        <button type="button" aria-label="Zoom in on the map" title="Key: +" onClick={keys["+"]}>
          +
        </button>
      </div>
    </div>
  );
}

const position = ({ x, y, width, height }: Rect) => `left:${x}px;top:${y}px;width:${width}px;height:${height}px`;

const frame = ({ index, node, place }: Shown) => (
  <div key={index} class={`frame is-${node.kind}`} style={position(place)} />
);

/** Returns the nodes to draw, each frame before its members. Without detail, a frame stands for them. */
function shownNodes(picture: Picture, layout: MapLayout, states: NodeState[], isDetailed: boolean): Shown[] {
  const all = picture.nodes.flatMap((node, index) => {
    const [place, state] = [layout.places[index], states[index]];
    return place && state ? { node, index, place, state } : [];
  });
  const frames = [...Map.groupBy(all, ({ index }) => outermost(picture, layout, index)).values()];
  if (isDetailed) return frames.flat();
  return frames.flatMap(([first, ...members]) => {
    if (first?.place.form !== "frame") return first ?? [];
    const memberStates = members.map((member) => member.state);
    return { ...first, state: frameState(first.state, memberStates) };
  });
}

/** Returns the rectangle around the frames and nodes that are damaged, if there are any. */
function damagedArea(picture: Picture, layout: MapLayout, states: NodeState[]) {
  const places = states.flatMap((state, index) => {
    return (isDamaged(state) && layout.places[outermost(picture, layout, index)]) || [];
  });
  return places.length ? bounds(places) : undefined;
}

/** Returns the paths of the replication arrows. Across a large network, only those of `selected` are legible. */
function shownArrows(picture: Picture, layout: MapLayout, isDetailed: boolean, selected?: MapNode) {
  const isNetwork = layout === picture.layouts[0];
  if (isNetwork && !isDetailed) return [];
  const showsAll = !isNetwork || layout.arrows.length <= ARROWS_MAX;
  const pairs = layout.arrows.filter((pair) => showsAll || pair.some((end) => picture.nodes[end] === selected));
  const paths = pairs.flatMap((pair) => {
    const [from, to] = pair.map((end) => layout.places[end]);
    return from && to ? arrow(from, to) : [];
  });
  return [...new Set(paths)];
}

function Cables({ layout, shown, selected }: { layout: MapLayout; shown: Shown[]; selected?: MapNode }) {
  const carriers = shown.filter(({ node }) => ["link", "cable", "router"].includes(node.kind));
  const path = (ends?: Shown[]) => {
    const indices = ends && new Set(ends.map(({ index }) => index));
    const cables = layout.cables.filter((pair) => !indices || pair.some((end) => indices.has(end)));
    return cables.map((pair) => polyline(pair.flatMap((end) => layout.places[end] ?? []).map(center))).join("");
  };
  return (
    <svg width={layout.width} height={layout.height} aria-hidden="true">
      <path class={`cable ${layout.cables.length > CABLES_MAX ? "crowded" : ""}`} d={path()} />
      <path class="cable selected" d={path(carriers.filter(({ node }) => node === selected))} />
      <path class="cable broken" d={path(carriers.filter(({ state }) => state.faults.length))} />
    </svg>
  );
}

interface ButtonProps {
  item: Shown;
  /** Whether the button is only the title of a site, or of a frame whose members are drawn too. */
  isTitle: boolean;
  isSelected: boolean;
  fontSize: number;
  onClick(): void;
  onFocus(): void;
}

/** Returns the place of a node. When the map is zoomed out, the label of a link widens to keep its name. */
function grown({ node, place }: Shown, fontSize: number): Place {
  if (node.kind !== "link" || place.form === "dot") return place;
  const width = clamp((widthOf(node.name) + 1.3) * fontSize, place.width, LINK_GROWTH_MAX * place.width);
  return { ...place, x: center(place).x - width / 2, width };
}

function NodeButton({ item, isTitle, isSelected, fontSize, onClick, onFocus }: ButtonProps) {
  const [{ node, state }, place] = [item, grown(item, fontSize)];
  const { tone, lines, faults } = state;
  const texts = [titleOf(node), ...lines.map((line) => line.text), ...faults.map((fault) => fault.title)];
  const label = texts.filter(Boolean);
  const lineCount = Math.floor(place.height / (fontSize * LINE_HEIGHT) - 1.1);
  // A frame has no padding, so its borders and the padding of its name take less than a character.
  const room = place.width / fontSize - (place.form === "frame" && !isTitle ? 0.5 : 1.2);
  const namesKind = !["link", "router", "subnet"].includes(node.kind) && widthOf(titleOf(node)) <= room;
  const name = elide(namesKind ? titleOf(node) : node.name, room);
  const heading = faults.length > 0 && widthOf(`↯ ${name}`) <= room ? `↯ ${name}` : name;
  // The details of a title stand beside its name.
  const shownLines = isTitle
    ? fitLines(lines, 1, room - widthOf(heading) - 1)
    : fitLines(lines, place.form === "dot" ? 0 : lineCount, room);
  const classes = [
    `node is-${node.kind} as-${isTitle ? "title" : place.form}`,
    tone,
    node.kind === "hosts" && sizeOf(node.hosts) > 1 && "folded",
    faults.length && "faulty",
    state.isSplitBrain && "split-brain",
  ];
  return (
    <button
      type="button"
      class={classes.filter(Boolean).join(" ")}
      style={isTitle ? `left:${place.x}px;top:${place.y}px;max-width:${place.width}px` : position(place)}
      title={label.join("\n")}
      aria-label={`${label.join("; ")};`}
      aria-pressed={isSelected}
      onClick={onClick}
      onFocus={onFocus}
    >
      {place.form === "dot" ? faults.length > 0 && "↯" : <b>{heading}</b>}
      {shownLines.map(({ text, tone, isDetail }, index) => (
        <span key={index} class={isDetail ? "detail" : (tone ?? "")}>
          {text}
        </span>
      ))}
    </button>
  );
}

/** Explains the colors and symbols of the nodes that are in the window, and no others. */
function Legend({ shown, hasArrows }: { shown: Shown[]; hasArrows: boolean }) {
  const lines = shown.flatMap(({ state }) => state.lines);
  const tones = new Set([...shown.map(({ state }) => state.tone), ...lines.map((line) => line.tone)]);
  const dots = new Set(shown.filter(({ place }) => place.form === "dot").map(({ node }) => node.kind));
  return (
    <p class="legend">
      {shown.some(({ state }) => state.faults.length) && <span class="fail">↯ fault</span>}
      {shown.some(({ state }) => state.isCutOff) && <span class="cut">cut off</span>}
      {shown.some(({ state }) => state.isSplitBrain) && <span class="split-brain">! split brain</span>}
      {Object.entries(TONES).map(
        ([tone, words]) =>
          tones.has(tone as keyof typeof TONES) && (
            <span key={tone} class={tone}>
              {words.join(" ")}
            </span>
          ),
      )}
      {Object.entries(SYMBOLS).map(
        ([symbol, meaning]) =>
          lines.some((line) => line.role === meaning) && <span key={symbol}>{`${symbol} ${meaning}`}</span>,
      )}
      {dots.size > 0 && <span>● {[...dots].map((kind) => (kind === "cable" ? "disk cable" : kind)).join(", ")}</span>}
      {hasArrows && <span class="inconclusive">→ replication</span>}
    </p>
  );
}
