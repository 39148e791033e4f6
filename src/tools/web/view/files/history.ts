// The undo history of the page. It spans all drafts, so Undo also returns from an example or a variant.

/** The text of a draft after one step of the history. */
export interface Version {
  /** The index of the draft to which the text belongs. */
  draft: number;
  /** The scenario to whose folder the file names in the text are relative. */
  name: string;
  is_example: boolean;
  text: string;
  /** The scenario from which the text was derived, the overrides that did so, and their result before any edits. */
  variant?: { base: Version; picks: string[]; text: string };
  /** Whether the step changed the text at the user's command, or only brought a text into view. */
  step: "edit" | "open";
  /** The change that led to this version. */
  change: string;
  /** For a version that an action has made, the times to show after undoing and after doing it. */
  times?: [number, number];
  /** For a point of a sweep's chart, the metric on whose incident the run opens. */
  metric?: string;
}

export interface History {
  versions: Version[];
  /** The position of the version that is shown. Those after it have been undone. */
  index: number;
  /** The last move through the history, and the time to show after it. */
  change: string;
  time?: number;
}

export const EMPTY_HISTORY: History = { versions: [], index: -1, change: "" };

export const shown = ({ versions, index }: History): Version | undefined => versions[index];

/** Returns the latest version of `draft` that has not been undone. */
export function latestOf({ versions, index }: History, draft: number): Version | undefined {
  return versions.slice(0, index + 1).findLast((version) => version.draft === draft);
}

/** Returns the drafts with edits that Redo can restore. */
export function redoable({ versions, index }: History): Set<number> {
  const edits = versions.slice(index + 1).filter((version) => version.step === "edit");
  return new Set(edits.map((version) => version.draft));
}

/**
 * Shows `version` as the next step, or in place of the current one.
 *
 * As in any editor, an edit ends the chance to redo what was undone in the same text. All other undone edits stay
 * within reach of Redo, because the user has not replaced them with anything.
 */
export function add(history: History, version: Version, place: "next" | "instead" = "next"): History {
  const kept = redoable(history);
  if (version.step === "edit") kept.delete(version.draft);
  const index = place === "next" ? history.index + 1 : history.index;
  const before = history.versions.slice(0, index);
  const after = history.versions.slice(history.index + 1).filter((undone) => kept.has(undone.draft));
  return { versions: [...before, version, ...after], index, change: version.change, time: version.times?.[1] };
}

/** Undoes (-1) or redoes (1) one step, if there is one. */
export function travel(history: History, direction: -1 | 1): History {
  const { versions, index } = history;
  const left = versions[index];
  const reached = versions[index + direction];
  if (!left || !reached) return history;
  if (direction < 0) return { versions, index: index - 1, change: `Undo: ${left.change}`, time: left.times?.[0] };
  return { versions, index: index + 1, change: `Redo: ${reached.change}`, time: reached.times?.[1] };
}
