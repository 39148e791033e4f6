// Drives the page's file handling with random sequences, in two tabs and beside another editor.
//
// Every edit adds a line of its own. The oracle knows nothing of drafts or revisions: it follows those lines through
// what a user can see, which is the text, the titles of Undo and Redo, the notices and the files.
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { Workspace } from "../view/files/workspace.ts";
import { FILE, linesOf, Server, withSeed } from "./server.js";

/** With a fixed seed, a commit passes always or never. */
const PARAMETERS = { seed: 1, numRuns: 5000 };

/** Lets a refusal of the server pass, which the page shows as a notice. */
function tolerate(error) {
  if (!error.message.includes("refused")) throw error;
}

/** A page, and the oracle's record of what its user has done. */
class Tab {
  /** The user's edits by their line. */
  edits = new Map();
  /** The scenario on which the user has started a sweep. */
  swept;
  hasSaved = false;
  /** Whether the user has done nothing but watch. */
  isIdle = true;

  constructor(world) {
    const ask = world.server.connect((old, text) => {
      for (const line of linesOf(old)) {
        const mayGo = this.edits.get(line)?.wasUndone || (line.startsWith("seed") && this.choseSeed);
        if (!mayGo && !linesOf(text).includes(line)) world.problems.push(`a save removes "${line}"`);
      }
      this.keep(text);
    });
    this.page = new Workspace(ask, tolerate);
  }

  get version() {
    return this.page.version.value;
  }

  /** Identifies the shown text apart from the user's own edits. */
  get foundation() {
    return String(linesOf(this.version.text).filter((line) => !this.edits.has(line) && !line.startsWith("seed")));
  }

  /** Notes that the edits in `text` need no more questions, as the user has saved or discarded them. */
  keep(text) {
    for (const [line, edit] of this.edits) edit.needsQuestion &&= !linesOf(text).includes(line);
  }

  edit(line) {
    const { foundation } = this;
    // Editing a text gives up what was undone in it, as in any editor.
    for (const edit of this.edits.values()) edit.isGivenUp ||= edit.isUndone && edit.foundation === foundation;
    this.edits.set(line, { foundation, needsQuestion: true });
    this.page.edit({ text: `${this.version.text}${line}\n`, change: line });
  }

  travel(direction) {
    const left = this.version;
    this.page.travel(direction);
    const edit = this.edits.get(direction < 0 ? left.change : this.version.change);
    if (!edit || this.version === left) return;
    edit.isUndone = direction < 0;
    edit.wasUndone = true;
  }

  checkClosing(hasDeleted) {
    const asks = this.page.unsaved.value.length > 0;
    for (const [line, edit] of this.edits) {
      if (edit.needsQuestion && !edit.isUndone) assert(asks, `closing loses "${line}" without a question`);
    }
    if (this.edits.size === 0 && !this.hasSaved && !hasDeleted) assert(!asks, "closing asks although nobody edited");
  }

  checkUndoAndRedoReachAllEdits() {
    const seen = new Set();
    for (const direction of [-1, 1]) {
      for (let left; left !== this.version; this.page.travel(direction)) {
        left = this.version;
        for (const line of linesOf(left.text)) seen.add(line);
      }
    }
    for (const [line, edit] of this.edits) assert(edit.isGivenUp || seen.has(line), `"${line}" is gone`);
  }

  checkFollowsDisk({ files, included, launch }) {
    const { text, is_example } = this.version;
    const name = this.page.file.value;
    // A result of shrinking is a scenario of its own, and so is a variant once it has been saved.
    const isCopy = name !== FILE && !this.hasSaved && text.includes("set ") && !text.includes("shrunk");
    const file = isCopy ? FILE : name;
    if (is_example || !files.has(file) || (file !== FILE && this.page.isModified.value)) return;
    const wanted = linesOf(files.get(file) + (isCopy ? included : "")).filter((line) => !line.startsWith("seed"));
    const lacking = wanted.filter((line) => !linesOf(text).includes(line) && !this.edits.has(line));
    if (this.isIdle) {
      assert.deepEqual(lacking, [], "an untouched page does not follow the file");
      for (const override of launch.overrides) assert(text.includes(override), "--set no longer applies");
    }
    assert(lacking.length === 0 || this.page.conflict.value, `the page lacks "${lacking}" without a notice`);
  }
}

const pick = (list, choice) => list[choice % list.length];

/** What a user does in a tab. `choice` is a small random number, and `id` is unique. */
const USER = {
  edit: (tab, _, id) => tab.edit(`edit ${id}`),
  undo: (tab) => tab.travel(-1),
  redo: (tab) => tab.travel(1),
  save(tab) {
    tab.hasSaved = true;
    if (!tab.version.is_example) return tab.page.save();
    tab.keep(tab.version.text);
    tab.page.downloaded(tab.version);
  },
  saveAs(tab, choice) {
    if (tab.version.is_example) return;
    tab.hasSaved = true;
    return tab.page.save(pick([FILE, "a.toml", "b.toml"], choice));
  },
  loadIt: (tab) => tab.page.conflict.value && tab.page.reload(),
  openExample: (tab, choice) => tab.page.open(pick(["basics/one.toml", "basics/two.toml"], choice), true),
  reopen: (tab) => tab.page.open(FILE, false),
  chooseVariant(tab, choice) {
    const picks = pick([[], ["vary.plan=a"], ["vary.plan=b"]], choice);
    return tab.page.chooseVariant(tab.version.variant?.base ?? tab.version, { picks, seed: null });
  },
  sweep(tab) {
    tab.swept = tab.version;
  },
  openResult(tab, choice, id) {
    tab.choseSeed = true;
    const seed = String(id);
    const open = pick([{ seed, picks: [] }, { seed, picks: ["delay=1s"] }, { text: `shrunk ${id}\n` }], choice);
    return tab.page.openResult(tab.swept ?? tab.version, "sweep", { title: "a result", open });
  },
  returnToUnsaved(tab, choice) {
    const left = pick(tab.page.unsaved.value, choice);
    if (left) tab.page.resume(left);
  },
  discard(tab, choice) {
    const left = pick(tab.page.unsaved.value, choice);
    if (!left) return;
    tab.keep(left.text);
    tab.page.discard(left);
  },
};

/** What happens around the user. */
const OUTSIDE = {
  poll: (_, tab) => tab.page.poll(),
  append({ server }, tab, id) {
    const name = server.files.has(tab.page.file.value) ? tab.page.file.value : FILE;
    server.files.set(name, `${server.files.get(name) ?? "office\n"}theirs ${id}\n`);
  },
  takeBack({ server }) {
    if (server.files.has(FILE)) server.files.set(FILE, server.files.get(FILE).replace(/theirs.*\n$/, ""));
  },
  changeSeed({ server }, _, id) {
    const text = server.files.get(FILE);
    if (text) server.files.set(FILE, withSeed(text, id));
  },
  changeIncluded({ server }, _, id) {
    server.included += `included ${id}\n`;
  },
  delete(world) {
    world.hasDeleted = true;
    world.server.files.delete(FILE);
  },
};

const FREQUENT = ["edit", "edit", "edit", "undo", "undo", "undo", "save", "poll", "poll", "poll", "append", "loadIt"];

const steps = fc.array(
  fc.record({
    action: fc.constantFrom(...FREQUENT, ...Object.keys(USER), ...Object.keys(OUTSIDE), "reloadTab"),
    tab: fc.constantFrom(0, 0, 0, 1),
    choice: fc.nat(5),
    // Which requests take a step afterwards. With null, all are answered.
    network: fc.option(fc.array(fc.nat(3), { maxLength: 3 }), { freq: 2 }),
  }),
  { maxLength: 40, size: "max" },
);
const launches = fc.record({ seed: fc.constantFrom(null, "1007"), overrides: fc.constantFrom([], ["duration=5h"]) });

async function openTab(world) {
  const tab = new Tab(world);
  await world.server.settle(tab.page.start({ example: null, picks: [], seed: null }));
  return tab;
}

async function play(launch, sequence) {
  const server = new Server(launch);
  const world = { server, problems: [], hasDeleted: false };
  const tabs = [await openTab(world), await openTab(world)];
  const check = () => {
    assert.deepEqual(world.problems, []);
    for (const tab of tabs) tab.checkClosing(world.hasDeleted);
  };

  for (const [id, { action, tab: index, choice, network }] of sequence.entries()) {
    const tab = tabs[index];
    let work;
    if (action in USER) {
      tab.isIdle = false;
      work = USER[action](tab, choice, id);
    } else if (action in OUTSIDE) {
      work = OUTSIDE[action](world, tab, id);
    } else if (server.files.has(FILE)) {
      tabs[index] = await openTab(world);
    }
    work?.catch(tolerate).catch((error) => world.problems.push(error.stack));
    check();
    if (network === null) await server.settle();
    for (const request of network ?? []) await server.advance(request);
    check();
  }

  await server.settle();
  for (const tab of tabs) await server.settle(tab.page.poll());
  check();
  for (const tab of tabs) {
    tab.checkFollowsDisk(server);
    tab.checkUndoAndRedoReachAllEdits();
  }
}

test("no sequence of edits, undos, outside changes, saves and reopenings loses an edit", async () => {
  await fc.assert(fc.property(launches, steps, play), PARAMETERS);
});

test("without another editor, every save succeeds and writes the text that was shown", async () => {
  const actions = fc.array(fc.constantFrom("edit", "undo", "redo", "save", "poll", "advance"), { size: "+1" });
  const property = fc.property(actions, async (sequence) => {
    const server = new Server({ seed: null, overrides: [] });
    const tab = await openTab({ server, problems: [] });
    const requests = [];
    let expected = server.files.get(FILE);
    for (const [id, action] of sequence.entries()) {
      if (action === "save") expected = tab.version.text;
      if (action === "advance") await server.advance();
      else requests.push(action === "poll" ? tab.page.poll() : USER[action](tab, 0, id));
      assert.equal(tab.page.conflict.value, undefined);
    }
    await server.settle(Promise.all(requests));
    assert.equal(server.files.get(FILE), expected);
    assert.equal(tab.page.unsaved.value.length > 0, tab.version.text !== expected);
  });
  await fc.assert(property, PARAMETERS);
});
