// The scenario's text, and the run that follows every change to it.
import { batch, effect, signal } from "@preact/signals";
import { ask, type Check, type RunSummary, type Source } from "./api";
import type { Version } from "./files/history.ts";
import { Workspace } from "./files/workspace.ts";

/** The pause in typing, in milliseconds, after which the text is checked and run. */
const TYPING_DELAY = 200;
/** The pause in typing that starts a new step in the undo history. */
const UNDO_PAUSE = 1000;
const TYPING = "Edit the text";

export interface ShownRun extends RunSummary {
  source: Source;
  version: Version;
  file: string;
  change: string;
  /** The outcome of the run that was shown before, if that was of the same file. */
  before?: RunSummary["outcome"];
}

export const workspace = new Workspace(ask, showError);
export const { history, version, generation } = workspace;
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

// A notice is about the step before.
history.subscribe(() => {
  notice.value = undefined;
});

export function typeText(text: string) {
  const continues = history.value.change === TYPING && Date.now() - lastTyped < UNDO_PAUSE;
  lastTyped = Date.now();
  workspace.edit({ text, change: TYPING }, continues ? "instead" : "next");
}

/** Replaces the current text with the result of `edit`. */
export async function rewrite(change: string, edit: (source: Source) => Promise<string>, times?: Version["times"]) {
  const current = version.value;
  if (!current) return;
  const text = await edit(workspace.sourceOf(current));
  if (version.value !== current) throw new Error(`"${change}" was not applied, because the text changed meanwhile`);
  if (text !== current.text) workspace.edit({ text, change, times });
}

/** Resolves when no run is in progress. */
export async function nextRun() {
  const { promise, resolve } = Promise.withResolvers<void>();
  const stop = effect(() => void (progress.value === undefined && resolve()));
  await promise;
  stop();
}

async function checkAndRun(current: Version, file: string, change: string, signal: AbortSignal) {
  const source = workspace.sourceOf(current);
  const { metric } = current;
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
  const file = workspace.file.value;
  if (!current || !file) return;
  const isFileChange = generation.value !== run.peek()?.source.generation && current.text === run.peek()?.source.text;
  const change = isFileChange ? "A file that the scenario reads has changed" : history.peek().change;
  progress.value = 0;
  const delay = change === TYPING ? TYPING_DELAY : 0;
  const timer = setTimeout(checkAndRun, delay, current, file, change, controller.signal);
  return () => {
    clearTimeout(timer);
    controller.abort();
  };
});
