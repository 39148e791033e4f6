// What the map says about a node at one moment.
import { grouped, plural } from "./format";
import { shorten, wrap } from "./label";
import {
  clausesOf,
  faultsOf,
  isActive,
  type LaneClause,
  type LaneTone,
  lanesOf,
  type MapNode,
  type Mark,
  type Picture,
  type State,
  sizeOf,
  stateAt,
  symbolOf,
  TONES,
  textOf,
  UNKNOWN,
} from "./picture";

/** A line of text below the name of a node. */
export interface Line {
  text: string;
  /** The tone of the line's own background. */
  tone?: LaneTone | null;
  /** Whether the line is a fact that does not change. Such lines are the first to go if room is short. */
  isDetail?: boolean;
  /** The role whose symbol begins the line. */
  role?: "master browser" | "group owner";
}

export interface NodeState {
  /** The tone of the whole node. A box of several hosts has a tone for each line instead. */
  tone: LaneTone | null;
  lines: Line[];
  /** The faults that act on the node at this moment. */
  faults: Mark[];
  /** Whether one of those faults cuts the node off. */
  isCutOff?: boolean;
  /** Whether the node is a group that is online on several hosts. */
  isSplitBrain?: boolean;
  worst?: WorstState;
}

/** The most alarming state in a node. */
interface WorstState {
  tone: LaneTone;
  /** The first clause of the state's description. */
  text: string;
  /** The position in `RANKS`. */
  rank: number;
  /** The number of hosts in this state, and the node's name if the node is a single host or a group. */
  count: number;
  name?: string;
}

/** The tones from the most to the least alarming. A host that a fault has switched off counts as `troubled`. */
const RANKS: LaneTone[] = ["troubled", "failed-over", "diverged", "serving", "on", "booting", "off"];
/** The font size of a detail in components.css, relative to that of a state. */
const DETAIL_SIZE = 0.92;

export const titleOf = (node: MapNode) => (node.kind === "hosts" ? node.name : `${node.kind} ${node.name}`);

/** Returns whether a fault acts on the node, or something in it is in trouble. */
export const isDamaged = (state: NodeState) => state.faults.length > 0 || state.worst?.rank === 0;

/** Returns the state of every node of `picture` at the time `at`. */
export function nodeStates(picture: Picture, at: number): NodeState[] {
  const groups = picture.nodes.filter((node) => node.kind === "group");
  const groupsByOwner = Map.groupBy(groups, (group) => {
    const lane = lanesOf(picture, group)[0];
    return lane && stateAt(picture, lane, at)[1].owner;
  });
  const stateOf = (node: MapNode): NodeState => {
    const faults = faultsOf(picture, node).filter((mark) => isActive(picture, mark, at));
    // The label of a link and the title of a subnet have one line for their details.
    const facts = ["link", "subnet"].includes(node.kind) ? [node.details.join(", ")] : node.details;
    const details = facts.map((text) => ({ text, isDetail: true }));
    if (!["hosts", "disk", "group"].includes(node.kind)) return { tone: null, lines: details, faults };
    const states = lanesOf(picture, node).map((lane) => stateAt(picture, lane, at));
    if (sizeOf(node.hosts) > 1) return foldedState(node, states, faults);
    const state = states[0] ?? UNKNOWN;
    // The state in the lane of a disk is that of its group.
    if (node.kind === "disk") {
      const { owner, clauses } = state[1];
      const place = owner ? `on ${owner}` : textOf(clauses);
      return { tone: null, lines: [...details, { text: state[0] ? place : "" }], faults };
    }
    const lines: Line[] = clausesOf(state).map((clause, index) => ({
      text: index && !isMasterBrowser(clause) ? clause.text : `${symbol(state[0], [clause])} ${clause.text}`,
      role: isMasterBrowser(clause) ? "master browser" : undefined,
    }));
    const owned = node.kind === "hosts" && groupsByOwner.get(node.name);
    if (owned) lines.push({ text: `◆ ${owned.map((group) => group.name).join(", ")}`, role: "group owner" });
    const isDown = faults.length > 0 || node.kind === "group";
    const isSplitBrain = state[1].clauses.some(({ aspect }) => aspect?.[0] === "split brain");
    const worst = ranked(state, isDown, 1, node.name);
    return { tone: state[0], lines: isSplitBrain ? lines : [...details, ...lines], faults, isSplitBrain, worst };
  };
  return picture.nodes.map((node) => {
    const cuts = node.cuts.flatMap((index) => picture.marks[index] ?? []);
    return { ...stateOf(node), isCutOff: cuts.some((mark) => isActive(picture, mark, at)) };
  });
}

/** Returns the state of a frame that is drawn as one shape: the worst among its `members`. */
export function frameState(own: NodeState, members: NodeState[]): NodeState {
  const all = members.flatMap((member) => member.worst ?? []).sort((a, b) => a.rank - b.rank);
  const [worst] = all;
  const abnormal = all.filter(({ rank }) => rank < RANKS.indexOf("serving"));
  const lines = [...Map.groupBy(abnormal, ({ text }) => text)].map(([text, alike]) => {
    const count = alike.reduce((sum, state) => sum + state.count, 0);
    const who = (count === 1 && alike[0]?.name) || grouped(count);
    return { text: `${symbolOf(alike[0]?.tone ?? null)} ${who} ${text}` };
  });
  // A subnet is not switched off because one of its hosts is.
  const isPartlyOff = worst?.rank === 0 && all.some(({ tone }) => tone !== "off");
  return {
    tone: isPartlyOff ? "troubled" : (worst?.tone ?? null),
    lines,
    faults: [...new Set([own, ...members].flatMap((state) => state.faults))],
    isCutOff: own.isCutOff,
    isSplitBrain: members.some((member) => member.isSplitBrain),
    worst,
  };
}

/**
 * Fits `lines` into `count` rows of `room` times the font size. Each state gets a row, and spare rows go to the states
 * that need them, from the first. A detail is shown only if the rest holds all of it.
 */
export function fitLines(lines: Line[], count: number, room: number): Line[] {
  const states = lines.filter((line) => !line.isDetail);
  const kept = states.slice(0, Math.max(count, 0));
  if (states.length > count && count >= 3) kept[count - 1] = { text: `+ ${states.length - count + 1} more states` };
  let spare = count - kept.length;
  const fittedStates = kept.map((line) => {
    const rows = shorten(line.text, room, 1 + spare);
    spare -= rows.length - 1;
    return { ...line, text: rows.join("\n") };
  });
  const details = lines.flatMap((line) => {
    const rows = line.isDetail && wrap(line.text, room / DETAIL_SIZE, spare);
    if (!rows) return [];
    spare -= rows.length;
    return { ...line, text: rows.join("\n") };
  });
  return [...details, ...fittedStates];
}

const isMasterBrowser = ({ aspect }: LaneClause) => aspect?.[0] === "browser" && aspect[1] === "serving";

const symbol = (tone: LaneTone | null, clauses: LaneClause[]) => (clauses.some(isMasterBrowser) ? "★" : symbolOf(tone));

function ranked(state: State, isOffHarmful: boolean, count: number, name?: string): WorstState | undefined {
  const [tone] = state;
  if (!tone) return undefined;
  const rank = tone === "off" && isOffHarmful ? 0 : RANKS.indexOf(tone);
  return { tone, text: clausesOf(state)[0]?.text ?? "", rank, count, name };
}

/** Returns the state of a box of several hosts, with a line that counts the hosts in each state. */
function foldedState(node: MapNode, states: State[], faults: Mark[]): NodeState {
  const order = ([tone]: State) => (tone ? Object.keys(TONES).indexOf(tone) : Infinity);
  const counts = [...Map.groupBy(states, (state) => state)].sort(([a], [b]) => order(a) - order(b));
  const size = sizeOf(node.hosts);
  const lines: Line[] = [{ text: plural(size, "host"), isDetail: true }];
  for (const [[tone, { clauses }], hosts] of counts)
    lines.push({ text: `${symbol(tone, clauses)} ${grouped(hosts.length)} ${textOf(clauses)}`, tone });
  if (states.length < size) lines.push({ text: `? ${grouped(size - states.length)} not recorded` });
  const all = counts.flatMap(([state, hosts]) => ranked(state, faults.length > 0, hosts.length) ?? []);
  return { tone: null, lines, faults, worst: all.sort((a, b) => a.rank - b.rank)[0] };
}
