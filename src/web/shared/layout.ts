// Places the nodes of the map: subnets and clusters as rows, with routers and links in a column on the left.
// The layout depends only on the nodes and the width, so it is the same for every run of a network.
import { boxOf, type MapNode, type Picture } from "./picture";

const BOX = { width: 122, widthMax: 210, height: 70, gap: 14 };
const ROW = { title: 28, padding: 10, gap: 16 };
const COLUMN = { x: 14, width: 112, height: 36, gap: 12, end: 142 };
const ADAPTER_HEIGHT = 24;
/** The space on the left of the boxes for the arrows between distant replication partners. */
const ARC_WIDTH = 14;
/** The number of vertical tracks for cables between the column and the rows. */
const TRACKS = 3;

export interface Rect {
  x: number;
  y: number;
  width: number;
  height: number;
}

export interface Place extends Rect {
  node: MapNode;
}

export interface Layout {
  /** The place of each node, in the order of the nodes. A node that is not shown has no width. */
  places: Place[];
  /** The places of hosts on their additional subnets. */
  adapters: Place[];
  /** The SVG paths of the arrows between replication partners. */
  arrows: string[];
  width: number;
  height: number;
}

export const isRow = (node: MapNode) => node.kind === "subnet" || node.kind === "cluster";
export const isCarrier = (node: MapNode) => node.kind === "router" || node.kind === "link";
export const center = ({ x, y, width, height }: Rect) => ({ x: x + width / 2, y: y + height / 2 });

/** Returns the boxes between which records replicate. */
export const partners = (picture: Picture) =>
  picture.flows
    .map(([from, to]) => [boxOf(picture, from), boxOf(picture, to)] as const)
    .filter(([from, to]) => from !== to && from >= 0 && to >= 0);

function arrowsOf(picture: Picture, places: Place[], path: (from: Place, to: Place) => string) {
  return [
    ...new Set(
      partners(picture).flatMap(([from, to]) => (places[from] && places[to] ? path(places[from], places[to]) : [])),
    ),
  ];
}

export function layOut(picture: Picture, available: number): Layout {
  const { nodes } = picture;
  const indent = ARC_WIDTH * Math.min(Math.ceil(picture.flows.length / 4), 3);
  const places = nodes.map((node) => ({ node, x: COLUMN.x, y: 0, width: COLUMN.width, height: COLUMN.height }));
  const left = nodes.some(isCarrier) ? COLUMN.end : 0;
  const width = Math.max(available, left + indent + BOX.width + 2 * ROW.padding);
  const inner = width - left - indent - 2 * ROW.padding + BOX.gap;
  const fullest = Math.max(
    3,
    ...[...Map.groupBy(nodes, (it) => it.parent)].map(([parent, all]) => (parent === null ? 0 : all.length)),
  );
  const columns = Math.min(Math.floor(inner / (BOX.width + BOX.gap)), fullest);
  const pitch = Math.min(Math.floor(inner / columns), BOX.widthMax);
  const adapters: Place[] = [];
  let y = 0;
  const fill = (boxes: Place[], height: number) => {
    boxes.forEach((box, n) => {
      const [x, down] = [
        left + indent + ROW.padding + (n % columns) * pitch,
        Math.floor(n / columns) * (height + ROW.padding),
      ];
      Object.assign(box, { x, y: y + down, width: pitch - BOX.gap, height });
    });
    y += Math.ceil(boxes.length / columns) * (height + ROW.padding);
  };
  places.forEach((row, index) => {
    if (!isRow(row.node)) return;
    const top = y;
    const attached = places
      .filter(({ node }) => node.kind === "hosts" && node.joins.includes(index))
      .map((it) => ({ ...it }));
    y += ROW.title;
    fill(
      places.filter((it) => it.node.parent === index),
      BOX.height,
    );
    fill(attached, ADAPTER_HEIGHT);
    adapters.push(...attached);
    Object.assign(row, { x: left, y: top, width: width - left, height: y - top });
    y += ROW.gap;
  });
  const arrows = arrowsOf(picture, places, (from, to) => arrow(from, to, left + indent + ROW.padding, indent + 6));
  return { places, adapters, arrows, width, height: Math.max(y - ROW.gap, placeCarriers(places)) };
}

/** Places only the replication partners, on an ellipse, which shows the shape of their graph. */
export function layOutPartners(picture: Picture, available: number): Layout {
  const servers = [...new Set(partners(picture).flat())].sort((a, b) => a - b);
  const box = { width: 140, height: BOX.height };
  const [width, height] = [
    Math.max(Math.min(available, 640), servers.length * 50 + box.width),
    servers.length * 40 + 1.5 * box.height,
  ];
  const places = picture.nodes.map((node, index) => {
    const angle = (2 * Math.PI * servers.indexOf(index)) / servers.length;
    const [x, y] = [
      ((1 + Math.sin(angle)) * (width - box.width)) / 2,
      ((1 - Math.cos(angle)) * (height - box.height)) / 2,
    ];
    return { node, x, y, ...box, width: servers.includes(index) ? box.width : 0 };
  });
  const edge = (own: Place, other: Place) => {
    const [dx, dy] = [other.x - own.x, other.y - own.y];
    const part = Math.min(box.width / Math.abs(dx), box.height / Math.abs(dy)) / 2;
    return `${center(own).x + dx * part} ${center(own).y + dy * part}`;
  };
  return {
    places,
    adapters: [],
    arrows: arrowsOf(picture, places, (from, to) => `M${edge(from, to)}L${edge(to, from)}`),
    width,
    height,
  };
}

/** Returns whether three or more links end at a subnet or router. */
function isHub(places: Place[], place: Place) {
  const index = places.indexOf(place);
  return places.filter(({ node }) => node.kind === "link" && node.joins.includes(index)).length > 2;
}

/**
 * Places each router and link midway between what it joins, or else further down. A link to a hub is placed at its
 * other end. Returns the lowest edge.
 */
function placeCarriers(places: Place[]): number {
  // Routers precede links, so the ends of a link already have their places.
  const carriers = places.filter((it) => isCarrier(it.node));
  for (const place of carriers) {
    const spokes = joined(places, place).filter((it) => !isHub(places, it));
    const ends = (spokes.length ? spokes : joined(places, place)).map((it) => center(it).y);
    place.y = ends.reduce((sum, y) => sum + y, 0) / (ends.length || 1) - COLUMN.height / 2;
  }
  let free = 0;
  for (const place of carriers.sort((a, b) => a.y - b.y)) {
    place.y = Math.round(Math.max(place.y, free));
    free = place.y + COLUMN.height + COLUMN.gap;
  }
  return free;
}

export const joined = (places: Place[], { node }: Place) => node.joins.flatMap((index) => places[index] ?? []);

/** Returns the SVG path of the cable from a router or link to a subnet or router. */
export function cable(places: Place[], from: Place, to: Place): string {
  const [a, b] = [center(from), center(to)];
  if (isRow(to.node)) {
    // The cables of one hub share a track, as do those of one router or link.
    const y = Math.max(to.y + 14, Math.min(a.y, to.y + to.height - 14));
    const track = to.x - 4 - 4 * (places.indexOf(isHub(places, to) ? to : from) % TRACKS);
    return `M${a.x} ${a.y + 6 * Math.sign(y - a.y)}H${track}V${y}H${to.x}`;
  }
  const isBlocked = places.some((it) => isCarrier(it.node) && (it.y - from.y) * (it.y - to.y) < 0);
  return isBlocked ? `M${from.x} ${a.y}C-3 ${a.y} -3 ${b.y} ${to.x} ${b.y}` : `M${a.x} ${a.y}V${b.y}`;
}

/** Returns the SVG path of the arrow between two replication partners. An arc may use `room` pixels left of `edge`. */
function arrow(from: Place, to: Place, edge: number, room: number): string {
  if (from.y === to.y && Math.abs(from.x - to.x) <= from.width + BOX.gap) {
    const [start, end, shift] = from.x < to.x ? [from.x + from.width, to.x, -8] : [from.x, to.x + to.width, 8];
    return `M${start} ${center(from).y + shift}H${end}`;
  }
  const [a, b] = [from.x + from.width - 14, to.x + to.width - 14];
  if (from.y === to.y) return `M${a} ${from.y}C${a} ${from.y - 24} ${b} ${to.y - 24} ${b} ${to.y}`;
  const [start, end] = from.y < to.y ? [from.y + from.height, to.y] : [from.y, to.y + to.height];
  const distance = Math.abs(end - start);
  if (distance < BOX.height) return `M${a} ${start}L${b} ${end}`;
  // A box that is not in the first column is reached through the gap below its row.
  const level = (it: Place) => (it.x === edge ? center(it).y : it.y + it.height + ROW.padding / 2);
  const lead = (it: Place) => (it.x === edge ? [] : [`${it.x + 20} ${it.y + it.height}`, `${it.x + 8} ${level(it)}`]);
  const x = edge - Math.min(16 + distance / 12, room * 1.3);
  const arc = `${edge} ${level(from)}C${x} ${level(from)} ${x} ${level(to)} ${edge} ${level(to)}`;
  return `M${[...lead(from), arc, ...lead(to).reverse()].join("L")}`;
}

/** Returns the places on a shortest way between two boxes. The simulated routers may have chosen another. */
export function route(places: Place[], from: Place, to: Place): Place[] {
  const attached = (it: Place) => [places[it.node.parent ?? -1], ...joined(places, it)].filter((it) => !!it);
  const carriers = [to, ...places.filter((it) => isCarrier(it.node))];
  const ways = new Map([[from, [from]]]);
  for (const [place, way] of ways) {
    if (place === to) return way.filter((it) => it.width && !isRow(it.node));
    for (const next of [...attached(place), ...carriers.filter((it) => attached(it).includes(place))]) {
      if (!ways.has(next)) ways.set(next, [...way, next]);
    }
  }
  return [from, to];
}
