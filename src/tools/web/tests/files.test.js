// What the page shows after particular sequences. `no-lost-edits.test.js` checks what must hold after all of them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Workspace } from "../view/files/workspace.ts";
import { FILE, Server } from "./server.js";

async function launch(options = {}) {
  const server = new Server({ seed: null, overrides: [], ...options });
  const errors = [];
  const page = new Workspace(server.connect(), (error) => errors.push(error.message));
  await server.settle(page.start({ example: null, picks: [], seed: null }));
  const text = () => page.version.value.text;
  const edit = () => page.edit({ text: `${text()}mine\n`, change: "Edit" });
  /** Lets another editor write or delete the file, and the page notice it. */
  const write = (contents) => {
    if (contents === null) server.files.delete(FILE);
    else server.files.set(FILE, contents);
    return server.settle(page.poll());
  };
  return { server, page, errors, text, edit, write };
}

test("a change is not loaded unasked while Redo has an edit, and loading it keeps that edit", async () => {
  const { server, page, text, edit, write } = await launch();
  edit();
  page.travel(-1);
  await write("theirs\n");
  assert.equal(text(), "office\n");
  assert.deepEqual(page.conflict.value, { kind: "changed", file: FILE });
  await server.settle(page.reload());
  assert.equal(text(), "theirs\n");
  page.travel(1);
  assert.equal(text(), "office\nmine\n");
});

test("a change that was undone is not loaded again", async () => {
  const { server, page, text, write } = await launch();
  await write("theirs\n");
  page.travel(-1);
  await server.settle(page.poll());
  assert.equal(text(), "office\n");
  assert.equal(page.conflict.value.kind, "changed");
});

test("an edit that is made while a change is being loaded stays in view", async () => {
  const { server, page, text, edit } = await launch();
  server.files.set(FILE, "theirs\n");
  page.poll();
  for (let step = 0; step < 3; step++) await server.advance();
  edit();
  await server.settle(page.poll());
  assert.equal(text(), "office\nmine\n");
  assert.equal(page.conflict.value.kind, "changed");
});

test("opening a file or an example again returns to its edits", async () => {
  for (const overrides of [[], ["duration=5h"]]) {
    const { server, page, text, edit } = await launch({ overrides });
    edit();
    const edited = text();
    await server.settle(page.open("basics/one.toml", true));
    edit();
    await server.settle(page.open(FILE, false));
    assert.equal(text(), edited);
    await server.settle(page.open("basics/one.toml", true));
    assert.equal(text(), "basics/one.toml\nmine\n");
  }
});

test("closing asks until a draft that was left is discarded, or saved under any name", async () => {
  for (const end of [(page, left) => page.discard(left), (page) => page.save("mine.toml")]) {
    const { server, page, edit, write } = await launch();
    edit();
    await write("theirs\n");
    await server.settle(page.reload());
    const [left] = page.unsaved.value;
    page.resume(left);
    await server.settle(end(page, left));
    assert.deepEqual(page.unsaved.value, []);
    assert.equal(server.files.get(FILE), "theirs\n");
  }
});

test("the last copy of a deleted file counts as unsaved, and Save writes it again", async () => {
  const { server, page, write } = await launch();
  await write(null);
  assert.equal(page.conflict.value.kind, "missing");
  assert.equal(page.unsaved.value.length, 1);
  await server.settle(page.save());
  assert.equal(server.files.get(FILE), "office\n");
  assert.deepEqual([page.conflict.value, page.unsaved.value], [undefined, []]);
});

test("the overrides apply again when an error in the file is corrected", async () => {
  const { errors, text, write } = await launch({ overrides: ["duration=5h"] });
  await write("syntax error\n");
  assert.equal(text(), "syntax error\n");
  assert.match(errors.join(), /office.toml is shown without --set/);
  await write("corrected\n");
  assert.equal(text(), "corrected\nset duration=5h\n");
});

test("a variant keeps its seed until another editor chooses one", async () => {
  const { server, page, text, write } = await launch();
  await server.settle(page.chooseVariant(page.version.value, { picks: ["vary.plan=a"], seed: "7" }));
  await write("theirs\n");
  assert.equal(text(), "seed = 7\ntheirs\nset vary.plan=a\n");
  await write("seed = 9\ntheirs\n");
  assert.equal(text(), "seed = 9\ntheirs\nset vary.plan=a\n");
});
