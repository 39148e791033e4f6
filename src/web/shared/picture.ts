// The recorded states of a run, as `src/report/page/data.rs` writes them.
import type { ChartPanel, Lane, LaneTone, MapNode, Mark, Picture, State } from "../generated/types";

export type { ChartPanel, Lane, LaneTone, MapNode, Mark, Picture, State };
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
