// Lines and routes between the places of a map. The places themselves come from `src/tools/report/map`.
import type { MapLayout, Place } from "../generated/types";
import type { Picture } from "./picture";

export interface Point {
  x: number;
  y: number;
}

export interface Rect extends Point {
  width: number;
  height: number;
}

/** The distance by which an arrow bends sideways, so that it does not cover the arrow in the other direction. */
const BEND = { min: 14, max: 70 };

export const center = ({ x, y, width, height }: Rect): Point => ({ x: x + width / 2, y: y + height / 2 });

export const overlaps = (a: Rect, b: Rect) =>
  a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;

/** Returns the smallest rectangle around `rects`, of which there must be at least one. */
export function bounds(rects: Rect[]): Rect {
  const x = Math.min(...rects.map((rect) => rect.x));
  const y = Math.min(...rects.map((rect) => rect.y));
  const right = Math.max(...rects.map((rect) => rect.x + rect.width));
  const bottom = Math.max(...rects.map((rect) => rect.y + rect.height));
  return { x, y, width: right - x, height: bottom - y };
}

/** Returns the SVG path through `points`. */
export const polyline = (points: Point[]) => `M${points.map(({ x, y }) => `${x} ${y}`).join("L")}`;

/** Returns the SVG path of an arrow from the border of one box to the border of another. */
export function arrow(from: Rect, to: Rect): string {
  const [start, end] = [center(from), center(to)];
  const [dx, dy] = [end.x - start.x, end.y - start.y];
  const length = Math.hypot(dx, dy);
  const bend = Math.min(BEND.min + length / 12, BEND.max) / length;
  const control = { x: start.x + dx / 2 + dy * bend, y: start.y + dy / 2 - dx * bend };
  const [tail, head] = [exit(from, control), exit(to, control)];
  return `M${tail.x} ${tail.y}Q${control.x} ${control.y} ${head.x} ${head.y}`;
}

/** Returns the point at which the line from the center of `rect` to `target` leaves the rectangle. */
function exit(rect: Rect, target: Point): Point {
  const { x, y } = center(rect);
  const [dx, dy] = [target.x - x, target.y - y];
  const share = Math.min(rect.width / Math.abs(dx), rect.height / Math.abs(dy)) / 2;
  return { x: x + dx * share, y: y + dy * share };
}

/** Returns the index of the frame that contains a node in `layout`, or else the node's own index. */
export const outermost = (picture: Picture, layout: MapLayout, node: number) =>
  layout.places[node]?.form === "member" ? (picture.nodes[node]?.parent ?? node) : node;

/** Returns the places on a shortest way between two boxes. The simulated routers may have chosen another. */
export function route(picture: Picture, layout: MapLayout, from: number, to: number): Place[] {
  const [start, goal] = [outermost(picture, layout, from), outermost(picture, layout, to)];
  const neighbors = Map.groupBy(
    layout.cables.flatMap(([near, far]) => [
      { near, far },
      { near: far, far: near },
    ]),
    (cable) => cable.near,
  );
  // A breadth-first search: the loop also visits the entries that it adds.
  const ways = new Map<number, number[]>([[start, []]]);
  for (const [node, way] of ways) {
    for (const { far } of neighbors.get(node) ?? []) {
      // The cables to a cluster's disks carry no packets.
      const isNetwork = !["cable", "cluster"].includes(picture.nodes[far]?.kind ?? "");
      if (isNetwork && !ways.has(far)) ways.set(far, [...way, far]);
    }
  }
  const between = ways.get(goal)?.slice(0, -1) ?? [];
  return [from, ...between, to].flatMap((node) => layout.places[node] ?? []);
}
