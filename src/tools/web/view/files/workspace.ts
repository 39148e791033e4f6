// Opens, saves and follows files: sends the requests, and applies their answers to the state of `drafts.ts`.
// It uses nothing of the browser, so tests can run it against a folder of their own.
import { computed, signal } from "@preact/signals";
import type { ask, Item, Launch, Requests, Source } from "../api";
import {
  begin,
  type Choice,
  conflictOf,
  derive,
  discard,
  draftAt,
  INITIAL,
  isUnsaved,
  mayFollow,
  mergePicks,
  NO_CHOICE,
  replaceable,
  rootOf,
  type State,
  saved,
  show,
  sight,
  unsaved,
  watchedFile,
} from "./drafts.ts";
import { latestOf, shown, travel, type Version } from "./history.ts";

/** Matches the line that sets the seed, as people type it. */
const SEED_LINE = /^[ \t]*["']?seed["']?[ \t]*=.*/m;

const seedLineOf = (text: string): string | undefined => text.match(SEED_LINE)?.[0];
const withoutPlainSeed = (text: string): string => text.replace(/^seed = \d+\n/m, "");

/** A scenario as it was read, and the variant of it that was asked for. */
interface Loaded {
  name: string;
  is_example: boolean;
  file: Requests["open"][1];
  /** The file's text, with the seed of the command line if that applies. */
  text: string;
  choice: Choice;
  /** The text of the variant, or the reason why the overrides do not fit. */
  flattened?: string | Error;
}

export class Workspace {
  readonly #state = signal<State>(INITIAL);
  readonly #ask: typeof ask;
  readonly #report: (error: Error) => void;
  /** The last request that reads or writes a file. */
  #lastAccess: Promise<unknown> = Promise.resolve();
  /** The number of variations that have been given a file name of their own. */
  #copies = 0;

  /** The options of the command line. */
  readonly launch = signal<Launch>();
  readonly history = computed(() => this.#state.value.history);
  readonly version = computed(() => shown(this.history.value));
  readonly generation = computed(() => this.#state.value.generation);
  /** The name under which the shown text is saved. */
  readonly file = computed(() => this.version.value && this.fileOf(this.version.value));
  readonly conflict = computed(() => conflictOf(this.#state.value));
  /** The texts that closing the page would lose. */
  readonly unsaved = computed(() => unsaved(this.#state.value));
  /** Whether the shown text has no file yet, or has changed since it was opened or saved. */
  readonly isModified = computed(() => {
    const version = this.version.value;
    if (!version) return false;
    const { stored, baseline } = draftAt(this.#state.value, version.draft);
    return !stored || version.text !== baseline;
  });

  /** `report` receives the errors that do not keep a file from opening. */
  constructor(request: typeof ask, report: (error: Error) => void) {
    this.#ask = request;
    this.#report = report;
  }

  fileOf(version: Version): string {
    return draftAt(this.#state.value, version.draft).file;
  }

  sourceOf({ name, is_example, text }: Version): Source {
    return { name, is_example, text, generation: this.generation.peek() };
  }

  /** Opens the `example`, or else the file of the command line, as the variant that `choice` describes. */
  async start({ example, ...choice }: Choice & { example: string | null }): Promise<void> {
    const launch = await this.#ask("start", {});
    this.launch.value = launch;
    const failure = example !== null && (await this.open(example, true, choice).catch((error: Error) => error));
    if (launch.file !== null && !this.version.value)
      await this.open(launch.file, false, failure ? NO_CHOICE : choice).catch(this.#report);
    if (failure) this.#report(failure);
  }

  /** Changes the shown text, as the next step of the history or instead of the last one. */
  edit(edit: Pick<Version, "text" | "change" | "times">, place?: "next" | "instead"): void {
    const current = this.version.value;
    if (!current) return;
    const version: Version = { ...current, times: undefined, metric: undefined, ...edit, step: "edit" };
    this.#state.value = show(this.#state.value, version, place);
  }

  /** Undoes (-1) or redoes (1) one step. */
  travel(direction: -1 | 1): void {
    this.#state.value = { ...this.#state.value, history: travel(this.history.value, direction) };
  }

  /** Shows the draft of `version` as it was left. */
  resume(version: Version): void {
    const latest = latestOf(this.history.value, version.draft) ?? version;
    const change = `Return to ${this.fileOf(latest)}`;
    this.#state.value = show(this.#state.value, {
      ...latest,
      step: "open",
      change,
      times: undefined,
      metric: undefined,
    });
  }

  /** Stops asking about the unsaved text of `version`. Undo still reaches it. */
  discard(version: Version): void {
    this.#state.value = discard(this.#state.value, version);
  }

  /** Opens a file or an example, or returns to the unsaved edits that were made since it was last read. */
  open(name: string, isExample: boolean, choice: Choice = NO_CHOICE): Promise<void> {
    return this.#inTurn(async () => {
      const state = this.#state.value;
      const lastRead = state.drafts.findLastIndex((draft) => draft.file === name);
      const edited = unsaved(state).findLast((version) => rootOf(state, version.draft) === lastRead);
      if (edited) return this.resume(edited);

      const launch = this.launch.value;
      const usesOverrides = choice.picks.length === 0 && !isExample && name === launch?.file;
      const picks = usesOverrides ? launch.overrides : choice.picks;
      this.#showLoaded(await this.#load(name, isExample, { ...choice, picks }), `Open ${name}`);
    });
  }

  /** Shows the watched file as it is on disk, in the same variant. The shown text stays in the history. */
  reload(): Promise<void> {
    return this.#inTurn(() => this.#reload(() => true));
  }

  /** Looks for changes on disk. It loads them if that hides no edit, and otherwise leaves a `conflict`. */
  poll(): Promise<void> {
    return this.#inTurn(async () => {
      const file = watchedFile(this.#state.value);
      if (!file) return;
      const { revision, generation } = await this.#ask("poll", { name: file });
      const before = this.#state.value;
      const after = sight(before, file, revision, generation);
      if (!mayFollow(before, after)) {
        this.#state.value = after;
        return;
      }
      // If the user acts meanwhile, the next poll decides anew.
      await this.#reload(() => this.history.value === before.history).catch(() => {
        // The file has become unreadable since the poll.
        this.#state.value = sight(this.#state.value, file, null);
      });
    });
  }

  /** Saves the shown text to its file, or as the new `file`. Returns the file's name, if a text is shown. */
  async save(file?: string): Promise<string | undefined> {
    const version = this.version.value;
    if (!version) return undefined;
    const { draft, text } = version;
    return this.#inTurn(async () => {
      const name = file ?? this.fileOf(version);
      const revision = await this.#ask("save", { name, text, revision: replaceable(this.#state.value, draft, name) });
      this.#state.value = saved(this.#state.value, draft, name, { text, revision });
      return name;
    });
  }

  /** Records that the browser has received the text of `version`. An example has no other way of being saved. */
  downloaded(version: Version): void {
    if (!version.is_example) return;
    const stored = { text: version.text, revision: null };
    this.#state.value = saved(this.#state.value, version.draft, this.fileOf(version), stored);
  }

  /** Opens the draft of `base` as the variant `choice`, or unchanged if there are no overrides. */
  async chooseVariant(base: Version, choice: Choice): Promise<void> {
    const { picks } = choice;
    if (picks.length === 0) return this.resume(base);
    const latest = latestOf(this.history.value, base.draft) ?? base;
    const text = await this.#ask("variant", { source: this.sourceOf(latest), ...choice });
    const copy = { file: this.#copyName(this.fileOf(latest), "set"), choice };
    this.#state.value = derive(this.#state.value, latest.draft, copy, variantOf(latest, picks, text));
  }

  /** Opens a result of a job on the scenario `origin`. `kind` becomes part of the name of a new file. */
  async openResult(
    origin: Version,
    kind: string,
    { title, open }: Pick<Item, "title" | "open">,
    metric?: string,
  ): Promise<void> {
    const text = "text" in open ? open.text : await this.#ask("variant", { source: this.sourceOf(origin), ...open });
    const picks = "picks" in open ? mergePicks(origin.variant?.picks ?? [], open.picks) : [];
    const variant = picks.length > 0 ? { base: origin.variant?.base ?? origin, picks, text } : undefined;
    const content = {
      name: origin.name,
      is_example: origin.is_example,
      text,
      variant,
      metric,
      change: `Open ${title}`,
    };

    const state = this.#state.value;
    const latest = latestOf(state.history, origin.draft);
    // Only a new seed for the latest text may be saved over the file. Any other text lacks comments or later edits.
    if (latest && withoutPlainSeed(latest.text) === withoutPlainSeed(text)) {
      const version: Version = { ...content, draft: origin.draft, step: "open" };
      this.#state.value = show(isUnsaved(state, latest) ? state : discard(state, version), version);
      return;
    }
    const file = this.#copyName(this.fileOf(origin), kind);
    if ("text" in open) this.#state.value = begin(state, { file }, content);
    else this.#state.value = derive(state, origin.draft, { file, choice: open }, content);
  }

  /** Runs `access` after the earlier ones, so that no answer about a file is older than one that was applied. */
  #inTurn<T>(access: () => Promise<T>): Promise<T> {
    const done = this.#lastAccess.then(access);
    this.#lastAccess = Promise.allSettled([done]);
    return done;
  }

  async #reload(isStillWanted: () => boolean): Promise<void> {
    const state = this.#state.value;
    const version = this.version.value;
    const name = watchedFile(state);
    if (!version || !name) return;
    const { file, choice, sources } = draftAt(state, version.draft);
    const loaded = await this.#load(name, false, choice);
    if (!isStillWanted()) return;
    const isSame = loaded.file.revision === draftAt(state, rootOf(state, version.draft)).stored?.revision;
    const change = isSame ? `A file that ${name} reads has changed on disk` : `${name} has changed on disk`;
    // Under the same name, the new run is compared with the old one.
    this.#showLoaded(loaded, change, sources.length > 0 ? file : undefined);
  }

  async #load(name: string, is_example: boolean, wanted: Choice): Promise<Loaded> {
    const file = await this.#ask("open", { name, is_example });
    const source = { name, is_example, text: file.text, generation: file.generation };
    const { seed } = file;
    // A seed that another editor has put into the file since it was read replaces that of the variant.
    const earlier = this.#state.value.drafts.findLast((draft) => draft.file === name)?.stored;
    const hasNewSeed = !!earlier && seedLineOf(earlier.text) !== seedLineOf(file.text);
    const choice = hasNewSeed ? { ...wanted, seed: null } : wanted;

    const text = seed === null ? file.text : await this.#ask("variant", { source, seed, picks: [] });
    const loaded = { name, is_example, file, text, choice };
    if (choice.picks.length === 0) return loaded;
    const request = this.#ask("variant", { source, seed: choice.seed ?? seed, picks: choice.picks });
    return { ...loaded, flattened: await request.catch((error: Error) => error) };
  }

  /** Shows what `#load` has read. A variant is named `copy`, or gets a new name. */
  #showLoaded({ name, is_example, file, text, choice, flattened }: Loaded, change: string, copy?: string): void {
    let state = this.#state.value;
    if (!is_example) state = sight(state, name, file.revision, file.generation);
    const stored = { text: file.text, revision: file.revision };
    // Overrides that do not fit are tried again when the file changes.
    const pending = flattened instanceof Error ? choice : NO_CHOICE;
    state = begin(state, { file: name, stored, choice: pending }, { name, is_example, text, change });
    const base = shown(state.history);
    if (base && typeof flattened === "string") {
      // The flattened text has no comments or variants, so Save must not write it over the user's file.
      const content = variantOf(base, choice.picks, flattened);
      if (copy) content.change = change;
      this.#state.value = derive(state, base.draft, { file: copy ?? this.#copyName(name, "set"), choice }, content);
      return;
    }
    this.#state.value = state;
    // The file stays open, so that an error in its text can be corrected.
    if (flattened instanceof Error) this.#report(new Error(`${name} is shown without --set: ${flattened.message}`));
  }

  /** Returns a name for a variation of `file` that this page has not used yet. */
  #copyName(file: string, kind: string): string {
    this.#copies += 1;
    return `${file.replace(/\.toml$/, "")}-${kind}-${this.#copies}.toml`;
  }
}

/** Describes `text`, which is `base` with the overrides `picks`. */
function variantOf(base: Version, picks: string[], text: string): Omit<Version, "draft" | "step"> {
  const { name, is_example } = base;
  return { name, is_example, text, variant: { base, picks, text }, change: `Set ${picks.join(", ")}` };
}
