// The requests that `src/view/session.rs` answers. All times are in microseconds.
import type { PackedMessages } from "../shared/messages";
import type { HostRanges, Picture } from "../shared/picture";
import { exchange } from "./transport";

/** A version of a scenario, which identifies a run. */
export interface Source {
  name: string;
  is_example: boolean;
  text: string;
  /** Increases when a file changes that the text refers to. */
  generation: number;
}

export type Verdict = "pass" | "fail" | "inconclusive";

export interface TimedEvent {
  at: number;
  who: string;
  what: string;
}

export interface Expectation {
  title: string;
  verdict: Verdict;
  detail: string;
  at: number | null;
}

export interface Metric {
  name: string;
  title: string;
  /** The formatted value, or null if nothing was measured. */
  text: string | null;
  max: number;
  better: "less" | "more" | "neither" | null;
  is_key: boolean;
}

export interface Outcome {
  title: string;
  seed: string;
  digest: string;
  /** Null if the scenario only analyzes the impact of a change. */
  verdict: Verdict | null;
  expectations: Expectation[];
  metrics: Metric[];
  events: TimedEvent[];
  omitted_events: number;
  warnings: string[];
}

/** Identifies a lookup by its client, its end and its name. */
export interface Lookup {
  host: number;
  at: number;
  name: string;
}

/** The lookups of some names by some hosts that went wrong in the same way. */
export interface LookupRow {
  effect: "failed" | "wrong-address" | "owner-down" | "slow" | "client-down";
  who: string;
  hosts: number;
  names: string[];
  name_count: number;
  /** The number of affected pairs of a host and a name. */
  pairs: number;
  /** The number of those pairs whose last lookup in the run is still affected. */
  unrecovered: number;
  lookups: number;
  from: number;
  last: Lookup;
}

export interface Run {
  outcome: Outcome;
  picture: Picture;
  /** The lines of the scenario's opening comment. */
  about: string[];
  /** The time of the change that the scenario's impact analysis is about. */
  change_at: number | null;
  protocols: string[];
  registry_keys: string[];
  /** For each setting in the scenario's `vary` table, the overrides that select its values. */
  settings: string[][];
  /** The symptom, if the scenario reproduces a documented failure. */
  symptom: string | null;
  /** Whether any lookups were recorded. */
  has_lookups: boolean;
  lookup_problems: LookupRow[];
  lookup_changes: { lost: LookupRow[]; regained: LookupRow[] } | null;
  lookup_caveats: string[];
}

export interface Note {
  file: string;
  line: number;
  column: number;
  length: number;
  message: string;
  hint: string | null;
  details?: string[];
}

export interface Check {
  file: string;
  errors: Note[];
  warnings: Note[];
}

export interface Action {
  label: string;
  kind: "step" | "fault" | "instant-fault";
  /** The keyword and its value, as one line of TOML. */
  keys: string;
}

/** A fault or step with its start and, in seconds, its duration. */
export type Entry = Omit<Action, "label"> & { at: number; lasts?: number };

export interface Table {
  title: string;
  columns: string[];
  rows: string[][];
  /** The number of rows, including those that were not sent. */
  count: number;
}

export interface EntryChange {
  at: number;
  host: string;
  place: string;
  name: string;
  state: string;
  exists: boolean;
}

export interface Filter {
  protocol: string;
  hosts: HostRanges;
  name: string;
  routine: boolean;
}

export interface Explanation {
  title: string;
  detail: string;
  at: number;
  causes: string[];
  details: [label: string, text: string][];
  fix: [effect: string, options: string] | null;
  events: TimedEvent[];
  warnings: string[];
}

export interface Example {
  name: string;
  section: string;
  title: string;
  symptom: string | null;
}

/** A result of a sweep, a search or shrinking. */
export interface Item {
  title: string;
  verdict: Verdict | null;
  details: string[];
  open: { text: string } | { seed: string; picks: string[] };
}

type FileState = { revision: string | null; generation: number };
type Of<T = unknown> = T & { source: Source };

/** The parameters and the answer of each request. */
export interface Requests {
  start: [object, { file: string | null; seed: string | null; overrides: string[] }];
  examples: [object, Example[]];
  open: [{ name: string; is_example: boolean }, FileState & { text: string }];
  poll: [{ name: string }, FileState];
  save: [{ name: string; text: string; revision?: string | null }, revision: string];
  check: [Of, Check];
  append: [Of<{ entry: Entry }>, text: string];
  variant: [Of<{ seed: string | null; picks: string[] }>, text: string];
  extend: [Of, text: string];
  run: [Of<{ previous?: Source }>, Run];
  actions: [Of<{ target: { kind: string; name: string; hosts: HostRanges; cluster?: string } }>, Action[]];
  tables: [Of<{ host: string; at: number; filter: string }>, { at: number; tables: Table[]; registry: Table | null }];
  history: [Of<{ name: string }>, { changes: EntryChange[]; cut_at: number | null }];
  messages: [Of<{ at: number; looks_back: boolean; filter: Filter }>, PackedMessages & { from: number; until: number }];
  packet: [
    Of<{ host: number; at: number; position: number }>,
    { fields: [depth: number, name: string, value: string][]; drop: Entry | null },
  ];
  why: [Of<{ expectation: number }>, Explanation];
  why_lookup: [Of<Lookup>, Explanation];
  sweep: [Of<{ seeds: number }>, summary: string[]];
  search: [Of<{ only_single_points: boolean }>, summary: string[]];
  shrink: [Of, summary: string[]];
}

export interface Options {
  signal?: AbortSignal;
  /** Receives the finished share of the work, from 0 to 1. */
  onProgress?(share: number): void;
  onItem?(item: Item): void;
}

/** Sends a request. The promise is rejected with the server's message, or as soon as the signal aborts. */
export function ask<K extends keyof Requests>(
  kind: K,
  parameters: Requests[K][0],
  { signal, onProgress, onItem }: Options = {},
) {
  return new Promise<Requests[K][1]>((resolve, reject) => {
    signal?.throwIfAborted();
    signal?.addEventListener("abort", () => reject(signal.reason));
    const receive = (line: string) => {
      if (signal?.aborted) return;
      const { progress, item, error, answer } = JSON.parse(line);
      if (progress) onProgress?.(progress[0] / progress[1]);
      else if (item) onItem?.(item);
      else if (error === undefined) resolve(answer);
      else reject(new Error(error));
    };
    const body = JSON.stringify({ [kind]: parameters });
    exchange({ body, receive, signal, isJob: !!onItem }).then(
      () => reject(new Error("winstorm sent no answer")),
      reject,
    );
  });
}
