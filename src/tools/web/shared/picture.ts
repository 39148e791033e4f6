// The recorded states of a run, as `src/tools/report/page/data.rs` writes them.
import type { ChartPanel, Lane, LaneClause, LaneTone, MapNode, Mark, Picture, State } from "../generated/types";

export type { ChartPanel, Lane, LaneClause, LaneTone, MapNode, Mark, Picture, State };
/** Half-open ranges of host indices. */
export type HostRanges = MapNode["hosts"];

/** The symbol and the meaning of each tone, the most alarming first. */
export const TONES: Record<LaneTone, [string, string]> = {
  troubled: ["!", "problem"],
  diverged: ["≠", "disagreeing"],
  "failed-over": ["⇄", "failed over"],
  serving: ["✓", "serving"],
  off: ["✕", "off"],
  booting: ["◐", "starting or stopping"],
  on: ["○", "on"],
};

const plainState = (tone: LaneTone | null, text: string): State => [
  tone,
  { clauses: [{ text, aspect: null }], owner: null },
];
export const UNKNOWN = plainState(null, "not recorded");
const UNOWNED = plainState("off", "no owner");

export const symbolOf = (tone: LaneTone | null) => (tone ? TONES[tone][0] : "?");

export const contains = (ranges: HostRanges, host: number | null) =>
  host !== null && ranges.some(([first, end]) => first <= host && host < end);

export const sizeOf = (ranges: HostRanges) => ranges.reduce((sum, [first, end]) => sum + end - first, 0);

/** Returns the index of the box that contains `host`, or -1. */
export const boxOf = (picture: Picture, host: number) =>
  picture.nodes.findIndex((node) => node.kind === "hosts" && contains(node.hosts, host));

/** The lanes of each picture by host or by name, and those of each node. Every move in time needs the latter. */
const lanesByOwner = new WeakMap<Picture, Map<number | string, Lane>>();
const lanesByNode = new WeakMap<MapNode, Lane[]>();

/** Returns the lanes of the hosts in a box, or the lane of a disk or group. */
export function lanesOf(picture: Picture, node: MapNode): Lane[] {
  const known = lanesByNode.get(node);
  if (known) return known;
  const byOwner = lanesByOwner.get(picture) ?? new Map(picture.lanes.map((lane) => [lane.host ?? lane.name, lane]));
  lanesByOwner.set(picture, byOwner);
  const hosts = node.hosts.flatMap(([first, end]) => Array.from({ length: end - first }, (_, index) => first + index));
  const lanes = (node.lane === null ? hosts : [node.lane]).flatMap((key: number | string) => byOwner.get(key) ?? []);
  lanesByNode.set(node, lanes);
  return lanes;
}

/** Returns the markers of the faults that act on `node` at any time. */
export const faultsOf = (picture: Picture, node: MapNode) => node.faults.flatMap((index) => picture.marks[index] ?? []);

/** Returns the index of the last change in `lane` at or before `at`, or -1. */
export function changeAt({ times }: Lane, at: number) {
  let [low, high] = [0, times.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((times[middle] ?? 0) <= at) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

export function stateAt(picture: Picture, lane: Lane, at: number): State {
  const state = lane.states[changeAt(lane, at)];
  // Only the lane of a resource begins later than the run.
  return picture.states[state ?? -1] ?? UNOWNED;
}

export const isActive = (picture: Picture, mark: Mark, at: number) =>
  mark.kind === "fault" && mark.at <= at && (at < mark.until || mark.until === picture.end);

/** Returns the marker of the first split brain, if the run has one. */
export const firstSplitBrain = (picture: Picture) => picture.marks.find((mark) => mark.kind === "split-brain");

/** Returns the clauses of a description. Those that explain an alarming symbol come first. */
export function clausesOf([tone, { clauses }]: State) {
  const isNormal = ({ aspect }: LaneClause) =>
    tone !== "serving" && (aspect?.[1] === "serving" || aspect?.[0] === "browser");
  return clauses.toSorted((a, b) => +isNormal(a) - +isNormal(b));
}

export const textOf = (clauses: LaneClause[]) => clauses.map((clause) => clause.text).join(", ");

export const describeState = (state: State) => `${symbolOf(state[0])} ${textOf(clausesOf(state))}`;
