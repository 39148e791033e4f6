// What the page knows of its texts and their files, as a state with pure transitions.
//
// Two rules keep edits from being lost:
//
// - Each reading of a file starts a new draft, and a draft may replace only the revision that it has read or written
//   itself. A text from before another editor's change therefore never overwrites that change, however it is reached.
// - Opening something adds to the history and removes no edit from it. A draft that is left with unsaved edits is
//   listed by `unsaved` until it is saved or discarded.
import { add, EMPTY_HISTORY, type History, latestOf, redoable, shown, type Version } from "./history.ts";

/** The overrides and the seed of a variant. */
export interface Choice {
  picks: string[];
  seed: string | null;
}

/** The contents of a file. An example has no revision. */
export interface Stored {
  text: string;
  revision: string | null;
}

/** A file, an example or a copy of one, from its opening through all its edits. */
export interface Draft {
  /** The name under which the text is saved. Only that of an example has a folder. */
  file: string;
  /** The file as this draft last read or wrote it. A copy has none until it is saved. */
  stored?: Stored;
  /** The text as it was opened or last saved. */
  baseline: string;
  /** Other texts that need not be saved: the baseline with the seed of a sweep, and what the user has discarded. */
  expendable: string[];
  /** The variant to show when the file is loaded again. */
  choice: Choice;
  /** For an unsaved variant, the drafts from which it was derived, starting with that of the file. */
  sources: number[];
  /** The generation of the included files, whose contents become part of a variant's text. */
  generation: number;
}

/** The last readable revision of a file, and whether the file has become unreadable since. */
interface Sighting {
  revision: string | null;
  isMissing: boolean;
}

export interface State {
  history: History;
  drafts: Draft[];
  disk: ReadonlyMap<string, Sighting>;
  /** A number that increases whenever a file that a scenario reads has changed. */
  generation: number;
}

/** The reason why the page does not show what is on disk. */
export interface Conflict {
  kind: "changed" | "included-changed" | "missing";
  file: string;
}

export const INITIAL: State = { history: EMPTY_HISTORY, drafts: [], disk: new Map(), generation: 0 };
export const NO_CHOICE: Choice = { picks: [], seed: null };

export function draftAt(state: State, index: number): Draft {
  const draft = state.drafts[index];
  if (!draft) throw new Error(`internal error in winstorm: there is no draft ${index}`);
  return draft;
}

/** Returns the index of the draft whose file the draft `index` shows: itself, or the source of an unsaved variant. */
export const rootOf = (state: State, index: number): number => draftAt(state, index).sources[0] ?? index;

/** Returns the file in the folder on which the shown text is based, if there is one. */
export function watchedFile(state: State): string | undefined {
  const version = shown(state.history);
  if (!version) return undefined;
  const { file, stored } = draftAt(state, rootOf(state, version.draft));
  return stored?.revision ? file : undefined;
}

/** Returns how the shown text has fallen behind the disk, if it has. */
export function conflictOf(state: State): Conflict | undefined {
  const version = shown(state.history);
  const file = watchedFile(state);
  if (!version || !file) return undefined;
  const sighting = state.disk.get(file);
  if (sighting?.isMissing) return { kind: "missing", file };
  const { stored } = draftAt(state, rootOf(state, version.draft));
  if (sighting?.revision !== stored?.revision) return { kind: "changed", file };
  const { choice, generation } = draftAt(state, version.draft);
  if (choice.picks.length > 0 && generation !== state.generation) return { kind: "included-changed", file };
  return undefined;
}

/** Returns whether the page may load, without asking, the change on disk that has led from `before` to `after`. */
export function mayFollow(before: State, after: State): boolean {
  const version = shown(after.history);
  const conflict = conflictOf(after);
  if (!version || !conflict || conflict.kind === "missing") return false;
  // Some editors remove a file before they write it, so it is the last readable revision that counts.
  const { stored } = draftAt(before, rootOf(before, version.draft));
  const wasCurrent = before.disk.get(conflict.file)?.revision === stored?.revision;
  // A text that was behind already is one that the user has kept, or has returned to with Undo.
  if (!wasCurrent || conflictOf(before)?.kind === "included-changed") return false;
  return isUntouched(after, version);
}

/** Returns whether the draft of `version`, and those from which it was derived, have no edits, not even undone ones. */
function isUntouched(state: State, version: Version): boolean {
  const undone = redoable(state.history);
  for (const index of [version.draft, ...draftAt(state, version.draft).sources]) {
    const latest = latestOf(state.history, index);
    if (undone.has(index) || (latest && latest.text !== draftAt(state, index).baseline)) return false;
  }
  return true;
}

/** Returns whether `version` has work that only the page holds. */
export function isUnsaved(state: State, version: Version): boolean {
  const { file, stored, baseline, expendable } = draftAt(state, version.draft);
  const sighting = state.disk.get(file);
  const isLastCopy = !!sighting?.isMissing && sighting.revision === stored?.revision;
  return (version.text !== baseline || isLastCopy) && !expendable.includes(version.text);
}

/** Returns the latest version of each draft from which closing the page would lose work, oldest draft first. */
export function unsaved(state: State): Version[] {
  const latest = state.drafts.flatMap((_, index) => latestOf(state.history, index) ?? []);
  return latest.filter((version) => isUnsaved(state, version));
}

/** Returns the revision that saving the draft `index` as `file` may replace, or null if it must create the file. */
export function replaceable(state: State, index: number, file: string): string | null {
  const draft = draftAt(state, index);
  if (file !== draft.file || state.disk.get(file)?.isMissing) return null;
  return draft.stored?.revision ?? null;
}

/** Shows `version`, which belongs to an existing draft. */
export function show(state: State, version: Version, place?: "next" | "instead"): State {
  return { ...state, history: add(state.history, version, place) };
}

/** Shows `content` as the first version of a new draft. */
export function begin(
  state: State,
  draft: Pick<Draft, "file"> & Partial<Draft>,
  content: Omit<Version, "draft" | "step">,
): State {
  const defaults = { expendable: [], choice: NO_CHOICE, sources: [], generation: state.generation };
  const drafts = [...state.drafts, { ...defaults, baseline: content.text, ...draft }];
  return show({ ...state, drafts }, { ...content, draft: state.drafts.length, step: "open" });
}

/** Shows `content`, a variant that `choice` has derived from the draft `parent`, as a new draft named `file`. */
export function derive(
  state: State,
  parent: number,
  { file, choice }: Pick<Draft, "file" | "choice">,
  content: Omit<Version, "draft" | "step">,
): State {
  const from = draftAt(state, parent);
  if (from.sources.length === 0) return begin(state, { file, choice, sources: [parent] }, content);
  const picks = mergePicks(from.choice.picks, choice.picks);
  const sources = [...from.sources, parent];
  return begin(state, { file, choice: { ...choice, picks }, sources, generation: from.generation }, content);
}

/** Returns the overrides of both lists. A new value of a setting replaces the old one. */
export function mergePicks(old: string[], added: string[]): string[] {
  const bySetting = new Map([...old, ...added].map((pick) => [pick.split("=")[0], pick]));
  return [...bySetting.values()];
}

/** Records that the text of `version` need not be saved. */
export function discard(state: State, version: Version): State {
  const draft = draftAt(state, version.draft);
  const drafts = state.drafts.with(version.draft, { ...draft, expendable: [...draft.expendable, version.text] });
  return { ...state, drafts };
}

/** Records that `file` has `revision`, or cannot be read if that is null. Returns `state` itself if that is no news. */
export function sight(state: State, file: string, revision: string | null, generation = state.generation): State {
  const known = state.disk.get(file);
  const found = { revision: revision ?? known?.revision ?? null, isMissing: revision === null };
  const isKnown = found.revision === known?.revision && found.isMissing === known.isMissing;
  if (isKnown && generation === state.generation) return state;
  return { ...state, disk: new Map(state.disk).set(file, found), generation };
}

/** Records that the draft `index` was written to `file`, to which all its versions belong from now on. */
export function saved(state: State, index: number, file: string, stored: Stored): State {
  const draft: Draft = {
    file,
    stored,
    baseline: stored.text,
    expendable: [],
    // The overrides are part of the file now.
    choice: NO_CHOICE,
    sources: [],
    generation: state.generation,
  };
  const next = { ...state, drafts: state.drafts.with(index, draft) };
  return stored.revision === null ? next : sight(next, file, stored.revision);
}
