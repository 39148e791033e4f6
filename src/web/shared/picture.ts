// The recorded states of a run, as `src/report/page/data.rs` writes them.

export type Tone = "on" | "serving" | "failed-over" | "diverged" | "troubled" | "booting" | "off";
/** A tone, or null if the state was not recorded, and a description. */
export type State = [Tone | null, string];
/** Half-open ranges of host indices. */
export type HostRanges = [number, number][];

export interface MapNode {
  kind: "subnet" | "router" | "link" | "hosts" | "cluster" | "disk" | "group";
  name: string;
  detail: string;
  /** The index of the subnet or cluster that contains the node. */
  parent: number | null;
  joins: number[];
  hosts: HostRanges;
  /** The name of the lane of a group, or of a disk's group. */
  lane: string | null;
  /** Indices into the picture's marks. */
  faults: number[];
}

export interface Lane {
  name: string;
  host: number | null;
  /** Whether the timeline shows the lane even if its host is not selected. */
  listed: boolean;
  times: number[];
  /** For each of `times`, an index into the picture's states. */
  states: number[];
}

export interface Mark {
  kind: "fault" | "step" | "failure";
  at: number;
  until: number;
  title: string;
}

export interface ChartPanel {
  title: string;
  /** Whether a bar counts events. Otherwise, it is the peak of a level. */
  is_count: boolean;
  layers: [name: string, style: string, bars: number[]][];
}

export interface Picture {
  end: number;
  nodes: MapNode[];
  /** The pairs of hosts between which records replicate. */
  flows: [from: number, to: number][];
  lanes: Lane[];
  states: State[];
  marks: Mark[];
  chart: { bar: number; panels: ChartPanel[] };
  omissions: string[];
}

/** The symbol and the meaning of each tone, the most alarming first. */
export const TONES: Record<Tone, [string, string]> = {
  troubled: ["!", "problem"],
  diverged: ["≠", "disagreeing"],
  "failed-over": ["⇄", "failed over"],
  serving: ["✓", "serving"],
  off: ["✕", "off"],
  booting: ["◐", "starting or stopping"],
  on: ["○", "on"],
};

export const UNKNOWN: State = [null, "not recorded"];

export const symbolOf = ([tone]: State) => (tone ? TONES[tone][0] : "?");

export const contains = (ranges: HostRanges, host: number | null) =>
  host !== null && ranges.some(([first, end]) => first <= host && host < end);

export const sizeOf = (ranges: HostRanges) => ranges.reduce((sum, [first, end]) => sum + end - first, 0);

/** Returns the index of the box that contains `host`, or -1. */
export const boxOf = (picture: Picture, host: number) =>
  picture.nodes.findIndex((it) => it.kind === "hosts" && contains(it.hosts, host));

/** Returns the lanes of the hosts in a box, or the lane of a disk or group. */
export const lanesOf = (picture: Picture, node: MapNode) =>
  picture.lanes.filter((it) => (it.host === null ? it.name === node.lane : contains(node.hosts, it.host)));

export function stateAt(picture: Picture, lane: Lane, at: number): State {
  const state = lane.states[lane.times.findLastIndex((time) => time <= at)];
  // Only the lane of a resource begins later than the run.
  return picture.states[state ?? -1] ?? ["off", "no owner"];
}

export const isActive = (picture: Picture, mark: Mark, at: number) =>
  mark.kind === "fault" && mark.at <= at && (at < mark.until || mark.until === picture.end);

/** Splits a description into its clauses. Those that explain an alarming symbol come first. */
export function clausesOf([tone, text]: State) {
  const isNormal = (clause: string) => tone !== "serving" && /^serving |^cluster member|browser$/.test(clause);
  return text.split(", ").sort((a, b) => +isNormal(a) - +isNormal(b));
}

export const describeState = (state: State) => `${symbolOf(state)} ${clausesOf(state).join(", ")}`;
