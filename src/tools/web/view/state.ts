// What the user is looking at: the moment and period, the selected part, fault or name, and the panel.
import { batch, computed, effect, signal, untracked } from "@preact/signals";
import { clamp, MINUTE, SECOND, shortClock } from "../shared/format";
import type { Row } from "../shared/messages";
import { including, lengthOf, type Period, within } from "../shared/period";
import { boxOf, type HostRanges, type Lane, lanesOf, type MapNode, sizeOf } from "../shared/picture";
import { ask, type NewEntry } from "./api";
import { history, rewrite, run, type ShownRun, showError } from "./scenario";

export const TABS = ["Result", "Inspect", "Edit", "Explore"] as const;
export type Tab = (typeof TABS)[number];

export const tab = signal<Tab>("Result");
/** Whether the Inspect panel shows the messages of the selection instead of its state. */
export const showsMessages = signal(false);
export const time = signal(0);
/** The part of the run that the timeline shows. */
export const period = signal<Period>({ from: 0, until: 1 });
/** The label of the selected fault. */
export const selectedFault = signal<string>();
/** The time of everything that needs a replay. It does not change while the slider is being dragged. */
export const settledTime = signal(0);
/** The messages or events at which playback stands, in order. */
export const currentRows = signal<Row[]>([]);
export const isPlaying = signal(false);
/** The name or registry key whose history is shown. */
export const historyName = signal("");
/** The name to which messages and playback are restricted. */
export const filterName = signal("");
/** The checkpointed key that the user has last edited. */
export const editedKey = signal("");

/** The selection is kept by name, so that it carries over to the next run. */
export const selected = signal<{ node: string; host?: string }>();
const nameOf = (index: number | null) => run.value?.picture.nodes[index ?? -1]?.name;
const keyOf = (node: MapNode) =>
  [node.kind, nameOf(node.site), nameOf(node.parent), node.name].filter(Boolean).join("/");

/** The selected node, the lanes of its hosts, the one selected host if any, and the target of actions. */
export const selection = computed(() => {
  const picture = run.value?.picture;
  const node = picture?.nodes.find((candidate) => keyOf(candidate) === selected.value?.node);
  if (!picture || !node) return undefined;
  const members = node.kind === "hosts" ? lanesOf(picture, node) : [];
  const lane = members.find((member) => sizeOf(node.hosts) === 1 || member.name === selected.value?.host);
  const hosts: HostRanges = typeof lane?.host === "number" ? [[lane.host, lane.host + 1]] : node.hosts;
  return {
    node,
    members,
    lane,
    target: { kind: node.kind, name: (lane ?? node).name, hosts, cluster: nameOf(node.parent) },
  };
});

/** Opens a panel and moves the keyboard focus to it. */
export function show(name: Tab) {
  tab.value = name;
  document.getElementById("panel")?.focus();
}

export function showMessages() {
  showsMessages.value = true;
  show("Inspect");
}

export function select(node?: MapNode, host?: string) {
  selected.value = node && { node: keyOf(node), host };
  // The node has the controls of its own faults, which those of another fault would be mistaken for.
  if (node) selectedFault.value = undefined;
  if (!node || (tab.value === "Inspect" && showsMessages.value)) return;
  historyName.value = filterName.value = "";
  showsMessages.value = false;
  show("Inspect");
}

export function selectLane({ host, name }: Lane) {
  const picture = run.value?.picture;
  select(picture?.nodes[boxOf(picture, host ?? -1)], name);
}

export function selectName(name: string) {
  historyName.value = filterName.value = name;
  showsMessages.value = false;
  select();
  show("Inspect");
}

/** Moves to a moment and stops playback. */
export function seek(at: number, isFinal = true) {
  batch(() => {
    time.value = clamp(Math.round(at), 0, run.value?.picture.end ?? 0);
    if (isFinal) settledTime.value = time.value;
    currentRows.value = [];
    isPlaying.value = false;
  });
}

export function showPeriod(next: Period) {
  const { from, until } = within(next.from, lengthOf(next), run.peek()?.picture.end ?? 1);
  // An equal period would still draw all lanes again.
  if (from !== period.peek().from || until !== period.peek().until) period.value = { from, until };
}

// The timeline follows the moment, but can be moved away from it.
time.subscribe((at) => showPeriod(including(period.peek(), at, run.peek()?.picture.end ?? 1)));

/** Goes to the moment and period at which the page opens a run. */
export function showOpening({ picture: { opening } }: ShownRun) {
  seek(opening.at);
  showPeriod(opening);
}

/** Adds a fault or step to the scenario, and moves on a little, so that the map shows its effect. */
export function act(label: string, entry: NewEntry) {
  const end = run.value?.picture.end ?? 0;
  const ahead = Math.min(MINUTE, end / 60, (end - entry.at) / 2, ((entry.lasts ?? Infinity) * SECOND) / 2);
  const after = entry.at + (entry.kind === "instant-fault" ? 0 : Math.floor(ahead / SECOND) * SECOND);
  rewrite(`${label} at ${shortClock(entry.at)}`, (source) => ask("append", { source, entry }), [entry.at, after]).then(
    () => show("Result"),
    showError,
  );
}

history.subscribe(({ time }) => time !== undefined && seek(time));

let shownSource: ShownRun["source"] | undefined;
effect(() => {
  const next = run.value;
  if (!next || next.source === shownSource) return;
  const isFirst = !shownSource;
  shownSource = next.source;
  untracked(() => {
    if (next.before) {
      if (next.version.metric) return showOpening(next);
      // The length of the run may have changed.
      showPeriod(period.value);
      return seek(time.value);
    }
    showOpening(next);
    select();
    selectedFault.value = undefined;
    historyName.value = filterName.value = editedKey.value = "";
    if (!isFirst && tab.value === "Inspect") tab.value = "Result";
  });
});
