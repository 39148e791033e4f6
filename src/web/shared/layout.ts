// Places the nodes of the map: subnets and clusters as rows, with routers and links in a column on the left.
// The layout depends only on the nodes and the width, so it is the same for every run of a network.
import type { MapNode } from "./picture";

const BOX = { width: 132, widthMax: 210, height: 70, gap: 14 };
const ROW = { title: 28, padding: 10, gap: 16 };
const COLUMN = { x: 14, width: 112, height: 36, gap: 12, end: 142 };
const ADAPTER_HEIGHT = 24;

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
  /** The place of each node, in the order of the nodes. */
  places: Place[];
  /** The places of hosts on their additional subnets. */
  adapters: Place[];
  width: number;
  height: number;
}

export const isRow = (node: MapNode) => node.kind === "subnet" || node.kind === "cluster";
export const isCarrier = (node: MapNode) => node.kind === "router" || node.kind === "link";
export const center = ({ x, y, width, height }: Rect) => ({ x: x + width / 2, y: y + height / 2 });

export function layOut(nodes: MapNode[], available: number): Layout {
  const places = nodes.map((node) => ({ node, x: COLUMN.x, y: 0, width: COLUMN.width, height: COLUMN.height }));
  const left = nodes.some(isCarrier) ? COLUMN.end : 0;
  const width = Math.max(available, left + BOX.width + 2 * ROW.padding);
  const inner = width - left - 2 * ROW.padding + BOX.gap;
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
      const [x, down] = [left + ROW.padding + (n % columns) * pitch, Math.floor(n / columns) * (height + ROW.padding)];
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
  return { places, adapters, width, height: Math.max(y - ROW.gap, placeCarriers(places)) };
}

/** Places each router and link midway between what it joins, or else further down. Returns the lowest edge. */
function placeCarriers(places: Place[]): number {
  // Routers precede links, so the ends of a link already have their places.
  const carriers = places.filter((it) => isCarrier(it.node));
  for (const place of carriers) {
    const ends = joined(places, place).map((it) => center(it).y);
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
  if (isRow(to.node))
    return `M${from.x + from.width} ${a.y}L${to.x} ${Math.max(to.y + 14, Math.min(a.y, to.y + to.height - 14))}`;
  const isBlocked = places.some((it) => isCarrier(it.node) && (it.y - from.y) * (it.y - to.y) < 0);
  return isBlocked ? `M${from.x} ${a.y}C-3 ${a.y} -3 ${b.y} ${to.x} ${b.y}` : `M${a.x} ${a.y}V${b.y}`;
}

/** Returns the SVG path of the arrow between two replication partners. */
export function arrow(from: Place, to: Place): string {
  if (from.y === to.y && Math.abs(from.x - to.x) <= from.width + BOX.gap) {
    const [start, end, shift] = from.x < to.x ? [from.x + from.width, to.x, -8] : [from.x, to.x + to.width, 8];
    return `M${start} ${center(from).y + shift}H${end}`;
  }
  const [a, b] = [from.x + from.width - 14, to.x + to.width - 14];
  if (from.y === to.y) return `M${a} ${from.y}C${a} ${from.y - 24} ${b} ${to.y - 24} ${b} ${to.y}`;
  const [start, end] = from.y < to.y ? [from.y + from.height, to.y] : [from.y, to.y + to.height];
  const distance = Math.abs(end - start);
  if (distance < BOX.height) return `M${a} ${start}L${b} ${end}`;
  const [left, right, bulge] = [from.x + from.width, to.x + to.width, Math.min(10 + distance / 12, 60)];
  return `M${left} ${center(from).y}C${left + bulge} ${start} ${right + bulge} ${end} ${right} ${center(to).y}`;
}

/** Returns the places on a shortest way between two boxes. The simulated routers may have chosen another. */
export function route(places: Place[], from: Place, to: Place): Place[] {
  const attached = (it: Place) => [places[it.node.parent ?? -1], ...joined(places, it)].filter((it) => !!it);
  const carriers = [to, ...places.filter((it) => isCarrier(it.node))];
  const ways = new Map([[from, [from]]]);
  for (const [place, way] of ways) {
    if (place === to) return way.filter((it) => !isRow(it.node));
    for (const next of [...attached(place), ...carriers.filter((it) => attached(it).includes(place))]) {
      if (!ways.has(next)) ways.set(next, [...way, next]);
    }
  }
  return [from, to];
}
