// The scenario's text with its undo history, and the run that follows every change to it.
import { batch, computed, effect, signal } from "@preact/signals";
import { ask, type Check, type RunSummary, type Source } from "./api";

/** The pause in typing, in milliseconds, after which the text is checked and run. */
const TYPING_DELAY = 200;
/** The pause in typing that starts a new step in the undo history. */
const UNDO_PAUSE = 1000;
const TYPING = "Edit the text";

export interface Version {
  /** The scenario to whose folder the file names in the text are relative. */
  name: string;
  is_example: boolean;
  text: string;
  /** The name under which the text is saved. */
  file: string;
  /** The scenario from which the text was derived, the overrides that did so, and their result before any edits. */
  variant?: { base: Version; picks: string[]; text: string };
  /** The change that led to this version. */
  change: string;
  /** For a version that an action has made, the times to show after undoing and after doing it. */
  times?: [number, number];
  /** For a point of a sweep's chart, the metric on whose incident the run opens. */
  metric?: string;
}

export interface ShownRun extends RunSummary {
  source: Source;
  version: Version;
  file: string;
  change: string;
  /** The outcome of the run that was shown before, if that was of the same file. */
  before?: RunSummary["outcome"];
}

export const history = signal({
  versions: [] as Version[],
  index: -1,
  change: "",
  time: undefined as number | undefined,
});
export const version = computed(() => history.value.versions[history.value.index]);
export const generation = signal(0);
/** The latest run that has completed. It stays while the text has errors. */
export const run = signal<ShownRun>();
/** The errors and warnings, and the text to which they apply. */
export const check = signal<Check & { text: string }>();
/** The finished share of the run in progress. */
export const progress = signal<number>();
/** The reason why the current text has no run. */
export const runError = signal<string>();
export const notice = signal<{ text: string; isError?: boolean }>();

let lastTyped = 0;

export function showError(error: Error) {
  if (error.name !== "AbortError") notice.value = { text: error.message, isError: true };
}

export const sourceOf = ({ name, is_example, text }: Version): Source => ({
  name,
  is_example,
  text,
  generation: generation.peek(),
});

/** Makes `content` the current version, in place of the current one if `replaces` is set. */
export function commit(
  content: Version,
  { replaces = false, times, metric }: { replaces?: boolean } & Pick<Version, "times" | "metric"> = {},
) {
  const next = { ...content, times, metric };
  const { versions, index } = history.value;
  const kept = versions.slice(0, replaces ? index : index + 1);
  history.value = { versions: [...kept, next], index: kept.length, change: next.change, time: next.times?.[1] };
  notice.value = undefined;
}

export function typeText(text: string) {
  const continues = history.value.change === TYPING && Date.now() - lastTyped < UNDO_PAUSE;
  lastTyped = Date.now();
  if (version.value) commit({ ...version.value, text, change: TYPING }, { replaces: continues });
}

/** Replaces the current text with the result of `edit`. */
export async function rewrite(change: string, edit: (source: Source) => Promise<string>, times?: Version["times"]) {
  const current = version.value;
  if (!current) return;
  const text = await edit(sourceOf(current));
  if (version.value !== current) throw new Error(`"${change}" was not applied, because the text changed meanwhile`);
  if (text !== current.text) commit({ ...current, text, change }, { times });
}

/** Resolves when no run is in progress. */
export async function nextRun() {
  const { promise, resolve } = Promise.withResolvers<void>();
  const stop = effect(() => void (progress.value === undefined && resolve()));
  await promise;
  stop();
}

/** Undoes (-1) or redoes (1) one change. */
export function travel(step: -1 | 1) {
  const { versions, index } = history.value;
  const change = step < 0 ? `Undo: ${versions[index]?.change}` : `Redo: ${versions[index + 1]?.change}`;
  const time = step < 0 ? versions[index]?.times?.[0] : versions[index + 1]?.times?.[1];
  if (versions[index + step]) history.value = { versions, index: index + step, change, time };
  notice.value = undefined;
}

async function checkAndRun(current: Version, change: string, signal: AbortSignal) {
  const [source, { file, metric }] = [sourceOf(current), current];
  const previous = run.peek()?.file === file ? run.peek() : undefined;
  const onProgress = (share: number) => {
    progress.value = share;
  };
  // A failure of the check is also a failure of the run, and is reported there.
  ask("check", { source }, { signal }).then(
    (found) => {
      check.value = { ...found, text: source.text };
    },
    () => {},
  );
  const isShown =
    (!metric || metric === run.peek()?.version.metric) && JSON.stringify(run.peek()?.source) === JSON.stringify(source);
  const result = isShown
    ? undefined
    : await ask("run", { source, previous: previous?.source, metric }, { signal, onProgress }).catch(
        (error: Error) => error,
      );
  if (signal.aborted) return;
  batch(() => {
    progress.value = undefined;
    runError.value = result instanceof Error ? result.message : undefined;
    if (!result) run.value &&= { ...run.value, version: current, file };
    else if (!(result instanceof Error))
      run.value = { ...result, source, version: current, file, change, before: previous?.outcome };
  });
}

effect(() => {
  const [current, controller] = [version.value, new AbortController()];
  if (!current) return;
  const isFileChange = generation.value !== run.peek()?.source.generation && current.text === run.peek()?.source.text;
  const change = isFileChange ? "A file that the scenario reads has changed" : history.peek().change;
  progress.value = 0;
  const timer = setTimeout(checkAndRun, change === TYPING ? TYPING_DELAY : 0, current, change, controller.signal);
  return () => {
    clearTimeout(timer);
    controller.abort();
  };
});
