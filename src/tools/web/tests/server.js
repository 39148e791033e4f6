// A stand-in for `winstorm view` whose folder is a map, and whose requests advance only when a test says so.
import { setImmediate } from "node:timers/promises";

export const FILE = "office.toml";

export const linesOf = (text = "") => text.split("\n").filter(Boolean);
export const withSeed = (text, seed) => `seed = ${seed}\n${text.replace(/^seed = .*\n/m, "")}`;

export class Server {
  files = new Map([[FILE, "office\n"]]);
  /** The text of a file that every scenario includes. It is only ever extended. */
  included = "";
  /** The steps that requests wait for: first their execution, and then the delivery of their answer. */
  pending = [];
  isSaved = false;

  constructor(launch) {
    this.launch = launch;
  }

  /** Returns the function with which a page sends requests. `onWrite` sees each write before it happens. */
  connect(onWrite = () => {}) {
    const turn = () => new Promise((resolve) => this.pending.push(resolve));
    return async (kind, parameters) => {
      await turn();
      try {
        return this[kind](parameters, onWrite);
      } finally {
        await turn();
      }
    };
  }

  /** Lets one of the waiting requests take a step. */
  async advance(choice = 0) {
    await setImmediate();
    const [step] = this.pending.splice(choice % this.pending.length, 1);
    step?.();
    await setImmediate();
  }

  /** Answers all requests, and returns the result of `work`. */
  async settle(work) {
    work?.catch(() => {});
    await setImmediate();
    while (this.pending.length > 0) await this.advance();
    return work;
  }

  start() {
    return { file: FILE, overrides: this.launch.overrides };
  }

  // As with the hash of the real server, equal texts have equal revisions.
  poll({ name }) {
    return { revision: this.files.get(name) ?? null, generation: linesOf(this.included).length };
  }

  open({ name, is_example }) {
    if (is_example) return { text: `${name}\n`, revision: null, generation: 0, seed: this.launch.seed };
    if (!this.files.has(name)) throw new Error(`refused: cannot read ${name}`);
    const text = this.files.get(name);
    const usesSeed = name === FILE && !this.isSaved && !text.includes("seed =");
    return { text, ...this.poll({ name }), seed: usesSeed ? this.launch.seed : null };
  }

  save({ name, text, revision }, onWrite) {
    if (revision !== this.poll({ name }).revision) throw new Error(`refused: ${name} was not saved`);
    onWrite(this.files.get(name), text);
    this.files.set(name, text);
    this.isSaved ||= name === FILE;
    return text;
  }

  variant({ source, seed, picks }) {
    let text = source.text;
    if (picks.length > 0 && text.includes("syntax error")) throw new Error("refused: syntax error");
    if (picks.length > 0) text += `${source.is_example ? "" : this.included}set ${picks}\n`;
    return seed ? withSeed(text, seed) : text;
  }
}
