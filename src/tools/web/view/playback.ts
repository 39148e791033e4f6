// Moves through a run from event to event. The page holds only an excerpt of about a thousand events.
import { batch, computed, effect, signal, untracked } from "@preact/signals";
import { compareRows, type Row, unpack } from "../shared/messages";
import { ask, type Filter } from "./api";
import { notice, run, showError } from "./scenario";
import { currentRows, filterName, isPlaying, selection, settledTime, showsMessages, tab, time } from "./state";

/** The duration of one frame of playback, in milliseconds. */
export const FRAME = 800;

export const protocol = signal("");
export const showsRoutine = signal(false);
export const eventsPerFrame = signal(1);
export const filter = computed<Filter>(() => ({
  protocol: protocol.value,
  hosts: selection.value?.target.hosts ?? [],
  name: filterName.value,
  routine: showsRoutine.value,
}));
/** The rows that pass the filter, and the interval in which they are complete. */
export const excerpt = signal<{ rows: Row[]; from: number; until: number }>();
/** The simulated time without matching events that the last step has passed over. */
export const skipped = signal(0);

let loading = new AbortController();

async function load(at: number, looks_back = false) {
  loading.abort();
  loading = new AbortController();
  const source = run.value?.source;
  if (!source) throw new Error("there is no run");
  const packed = await ask("messages", { source, at, looks_back, filter: filter.value }, { signal: loading.signal });
  excerpt.value = { rows: unpack(packed), from: packed.from, until: packed.until };
  return excerpt.value;
}

const loadedAt = (at: number) =>
  excerpt.value && excerpt.value.from <= at && at <= excerpt.value.until ? excerpt.value : undefined;

/** Moves to the last of `rows`. */
export function goTo(rows: Row[]) {
  batch(() => {
    skipped.value = Math.abs((rows[0]?.at ?? 0) - time.value);
    currentRows.value = rows;
    time.value = settledTime.value = rows.at(-1)?.at ?? time.value;
  });
}

/** Moves forward by `count` events, or back by one if `count` is -1. */
export async function step(count: number) {
  const [start, at] = [currentRows.value, time.value];
  const [current, isNarrowed] = [start.at(-1), filter.value.hosts.length || filter.value.name];
  const isAhead = (row: Row) => (current ? compareRows(row, current) * count > 0 : row.at >= at === count > 0);
  let { rows, from, until } = loadedAt(at) ?? (await load(at));
  // The loop ends if the user has moved elsewhere while an excerpt was loading.
  while (currentRows.value === start) {
    const ahead = rows.filter((row) => isAhead(row) && (row.host || !isNarrowed));
    if (ahead.length) return goTo(count > 0 ? ahead.slice(0, count) : ahead.slice(-1));
    if (count > 0 ? until >= (run.value?.picture.end ?? 0) : from === 0) {
      isPlaying.value = false;
      notice.value = { text: `There is no ${count > 0 ? "later" : "earlier"} event that matches the filter.` };
      return;
    }
    ({ rows, from, until } = await load(count > 0 ? until : from, count < 0));
  }
}

// An excerpt belongs to one run and one filter.
const excerptKey = computed(() => JSON.stringify([run.value?.source, filter.value]));
excerptKey.subscribe(() => {
  loading.abort();
  excerpt.value = undefined;
  currentRows.value = [];
});

effect(() => {
  const at = settledTime.value;
  if (excerptKey.value && tab.value === "Inspect" && showsMessages.value && !isPlaying.value)
    untracked(() => run.value && !loadedAt(at) && load(at).catch(showError));
});

effect(() => {
  let isActive = isPlaying.value;
  untracked(async () => {
    while (isActive) {
      await step(eventsPerFrame.value).catch(showError);
      await new Promise((resolve) => setTimeout(resolve, FRAME));
    }
  });
  return () => {
    isActive = false;
  };
});
