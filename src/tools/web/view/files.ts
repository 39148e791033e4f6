// Opens and saves scenarios, and follows changes that other programs make to them.
import { batch, computed, signal } from "@preact/signals";
import { ask, type Item, type Launch } from "./api";
import {
  commit,
  generation,
  history,
  notice,
  type ShownRun,
  showError,
  sourceOf,
  type Version,
  version,
} from "./scenario";

/** The interval at which files are checked for changes, in milliseconds. */
const POLL_INTERVAL = 500;

/** The text and revision with which each file was last opened or saved. */
const stored = signal<Record<string, { text: string; revision: string | null }>>({});
/** The options of the command line. */
export const launch = signal<Launch>();
export const isModified = computed(
  () => !!version.value && stored.value[version.value.file]?.text !== version.value.text,
);
/** Whether closing the page would lose the latest version of any file that the user has changed. */
export const hasUnsavedWork = computed(() => {
  const { versions, index } = history.value;
  const isKept = (text?: string) => Object.values(stored.value).some((version) => version.text === text);
  const files = [...Map.groupBy(versions.slice(0, index + 1), (version) => version.file).values()];
  return isModified.value || files.some((all) => all.length > 1 && !isKept(all.at(-1)?.text));
});
/** Whether the file has changed on disk while the page has unsaved changes, or has become unreadable. */
export const conflict = signal<"changed" | "missing">();
export const isDisconnected = signal(false);

/** The files that have been saved, to which the seed and overrides of the command line no longer apply. */
const saved = new Set<string>();
let isSaving = false;
/** The number of variations that have been given a file name of their own. */
let variants = 0;

/** The overrides and the seed of a variant. */
interface Choice {
  picks: string[];
  seed: string | null;
}

/** Opens the `example`, or else the file of the command line, as the variant that `choice` describes. */
export async function start({ example, ...choice }: Choice & { example: string | null }) {
  const options = await ask("start", {});
  launch.value = options;
  const failure = example !== null && (await open(example, true, choice).catch((error: Error) => error));
  if (options.file !== null && !version.value) await open(options.file, false, failure ? {} : choice).catch(showError);
  if (failure) showError(failure);
  if (options.file === null) return;
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL));
    if (!document.hidden)
      isDisconnected.value = await poll().then(
        () => false,
        () => true,
      );
  }
}

export async function open(
  name: string,
  is_example: boolean,
  { change = `Open ${name}`, picks = [], seed: variantSeed }: Partial<Choice & { change: string }> = {},
) {
  const file = await ask("open", { name, is_example });
  const source = { name, is_example, ...file };
  const options = saved.has(name) ? undefined : launch.value;
  const seed = options?.seed ?? null;
  if (!picks.length && !is_example && name === options?.file) picks = options.overrides;
  const text = seed ? await ask("variant", { source, seed, picks: [] }) : file.text;
  const flattened = picks.length
    ? await ask("variant", { source, seed: variantSeed ?? seed, picks }).catch((error: Error) => error)
    : null;
  batch(() => {
    stored.value = { ...stored.value, [name]: { text, revision: file.revision } };
    generation.value = file.generation;
    conflict.value = undefined;
    const base = { name, is_example, text, file: name, change };
    commit(base);
    if (flattened instanceof Error) {
      // The file stays open, so that an error in its text can be corrected.
      showError(new Error(`${name} is shown without --set: ${flattened.message}`));
    } else if (flattened !== null) {
      commitVariant(base, picks, flattened);
    }
  });
}

/** Returns a name for a variation of `file` that this page has not used yet. */
function variantName(file: string, kind: string) {
  return `${file.replace(/\.toml$/, "")}-${kind}-${++variants}.toml`;
}

/** Makes `text`, which is `base` with the overrides `picks`, the current version. */
function commitVariant(base: Version, picks: string[], text: string) {
  // The flattened text has no comments or variants, so Save must not write it over the user's file.
  const file = variantName(base.file, "set");
  commit({ ...base, text, file, variant: { base, picks, text }, change: `Set ${picks.join(", ")}` });
}

/** Opens `base` with the overrides `picks` and with `seed`, or unchanged if there are no overrides. */
export async function chooseVariant(base: Version, picks: string[], seed: string) {
  const left = version.value;
  if (picks.length) commitVariant(base, picks, await ask("variant", { source: sourceOf(base), seed, picks }));
  else commit({ ...base, change: `Open ${base.file}` });
  if (left?.variant && left.text !== left.variant.text)
    notice.value = { text: `Your edits apply only to ${left.file}. Undo returns to it.` };
}

/** Opens a variation of the scenario of `origin`. `kind` becomes part of the name of a new file. */
export async function openVariant(
  { source, file, version: origin }: ShownRun,
  kind: string,
  { title, open }: Pick<Item, "title" | "open">,
  metric?: string,
) {
  const text = "text" in open ? open.text : await ask("variant", { source, ...open });
  // Only a new seed for the latest text may be saved over the file. Any other text lacks comments or later edits.
  const { versions, index } = history.value;
  const withoutSeed = (text = "") => text.replace(/^seed = \d+\n/m, "");
  const isLatest =
    withoutSeed(versions.slice(0, index + 1).findLast((version) => version.file === file)?.text) === withoutSeed(text);
  const name = isLatest ? file : variantName(file, kind);
  // A new value of a setting replaces the old one.
  const all = "picks" in open ? [...(origin.variant?.picks ?? []), ...open.picks] : [];
  const picks = [...new Map(all.map((pick) => [pick.split("=")[0], pick])).values()];
  const variant = picks.length ? { base: origin.variant?.base ?? origin, picks, text } : undefined;
  commit({ ...source, text, file: name, variant, change: `Open ${title}` }, { metric });
}

export const reload = (file: string) => open(file, false, { change: `${file} has changed on disk` });

/** Saves the current text as `file`, which must be new or unchanged on disk. */
export async function save(file: string) {
  const current = version.value;
  if (!current || isSaving) return;
  isSaving = true;
  try {
    const { text } = current;
    const revision = await ask("save", {
      name: file,
      text,
      revision: file === current.file && conflict.value !== "missing" ? stored.value[file]?.revision : null,
    });
    saved.add(file);
    stored.value = { ...stored.value, [file]: { text, revision } };
    conflict.value = undefined;
    if (file !== current.file && version.value === current) commit({ ...current, file, change: `Save as ${file}` });
    notice.value = { text: `Saved ${file}.` };
  } finally {
    isSaving = false;
  }
}

/** Passes the current text to the browser as a download. */
export function download() {
  if (!version.value) return;
  const { text, file, is_example } = version.value;
  const link = { href: URL.createObjectURL(new Blob([text])), download: file.split("/").at(-1) };
  Object.assign(document.createElement("a"), link).click();
  if (is_example) stored.value = { ...stored.value, [file]: { text, revision: null } };
  notice.value = { text: `Downloaded ${link.download}. Any files that it names must be in the same folder.` };
}

async function poll() {
  const [current, known] = [version.value, stored.value];
  if (!current || current.is_example) return;
  const found = await ask("poll", { name: current.file });
  if (isSaving || current !== version.value || known !== stored.value) return;
  const hasChanged = current.file in known && found.revision !== known[current.file]?.revision;
  if (hasChanged && found.revision && !isModified.value) return reload(current.file);
  generation.value = found.generation;
  conflict.value = hasChanged ? (found.revision ? "changed" : "missing") : undefined;
}
