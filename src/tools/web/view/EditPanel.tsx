// The text of the scenario, with its errors underlined. The editor shares the page's undo history.
import { defaultKeymap } from "@codemirror/commands";
import { StreamLanguage, syntaxHighlighting } from "@codemirror/language";
import { toml } from "@codemirror/legacy-modes/mode/toml";
import { setDiagnostics } from "@codemirror/lint";
import { EditorView, keymap, lineNumbers } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";
import { effect } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Note } from "./api";
import { check, typeText, version } from "./scenario";
import { show } from "./state";
import { Link, List } from "./widgets";

let isReplacing = false;

const editor = new EditorView({
  extensions: [
    lineNumbers(),
    keymap.of(defaultKeymap),
    StreamLanguage.define(toml),
    syntaxHighlighting(classHighlighter),
    EditorView.lineWrapping,
    EditorView.contentAttributes.of({ "aria-label": "Scenario text" }),
    // If Chromium inserts several lines itself, as for dictation, two distant lines of a long text can merge.
    EditorView.domEventHandlers({
      beforeinput({ inputType, data }, view) {
        if (inputType !== "insertText" || !data?.includes("\n")) return false;
        view.dispatch(view.state.replaceSelection(data), { scrollIntoView: true });
        return true;
      },
    }),
    EditorView.updateListener.of(
      (update) => update.docChanged && !isReplacing && typeText(update.state.doc.toString()),
    ),
  ],
});

// Only the part that differs is replaced, and the cursor moves there.
effect(() => {
  const [old, text] = [editor.state.doc.toString(), version.value?.text ?? ""];
  if (old === text) return;
  let [from, tail] = [0, 0];
  while (old[from] === text[from]) from++;
  while (tail < Math.min(old.length, text.length) - from && old.at(-1 - tail) === text.at(-1 - tail)) tail++;
  isReplacing = true;
  editor.dispatch({
    changes: { from, to: old.length - tail, insert: text.slice(from, text.length - tail) },
    selection: { anchor: from },
    scrollIntoView: true,
  });
  isReplacing = false;
});

effect(() => {
  if (check.value?.text !== editor.state.doc.toString()) return;
  const own = notes().filter((note) => note.isOwn);
  editor.dispatch(
    setDiagnostics(
      editor.state,
      own.map((note) => ({
        ...rangeOf(note),
        severity: note.severity,
        message: [note.message, ...(note.details ?? [])].join("\n"),
      })),
    ),
  );
});

/** Returns the position that must stay in sight: the cursor while the user types, or else the first error. */
function importantPosition() {
  const error = notes().find((note) => note.isOwn && note.severity === "error");
  return error && !editor.hasFocus ? rangeOf(error).from : editor.state.selection.main.head;
}

// The messages about an error take room from the editor, and would cover its last lines.
new ResizeObserver(() => {
  if (check.value?.errors.length)
    editor.dispatch({ effects: EditorView.scrollIntoView(importantPosition(), { yMargin: 24 }) });
}).observe(editor.dom);

/** Opens the editor with the cursor at the start of `line`, counted from 1. */
export function showLine(line: number) {
  const { doc } = editor.state;
  editor.dispatch({ selection: { anchor: doc.line(Math.min(line, doc.lines)).from }, scrollIntoView: true });
  show("Edit");
}

function notes() {
  const { file, errors = [], warnings = [] } = check.value ?? {};
  return [...errors, ...warnings].map((diagnostic, n) => ({
    ...diagnostic,
    message: diagnostic.hint ? `${diagnostic.message}; ${diagnostic.hint}` : diagnostic.message,
    isOwn: diagnostic.file === file,
    severity: n < errors.length ? ("error" as const) : ("warning" as const),
  }));
}

/** Converts a position in characters to one in the UTF-16 units of the editor. */
function rangeOf({ line, column, length }: Note) {
  const { from, text } = editor.state.doc.line(Math.min(line, editor.state.doc.lines));
  const offset = (characters: number) => from + [...text].slice(0, characters).join("").length;
  return { from: offset(column - 1), to: offset(column - 1 + length) };
}

export function EditPanel() {
  const holder = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    holder.current?.append(editor.dom);
    editor.dispatch({ effects: EditorView.scrollIntoView(importantPosition(), { y: "center" }) });
  }, []);
  const goTo = (note: Note) => {
    editor.dispatch({ selection: { anchor: rangeOf(note).from }, scrollIntoView: true });
    editor.focus();
  };
  return (
    <div class="edit">
      <div ref={holder} />
      <List
        items={notes()}
        row={(note) => [
          <>
            <b class={note.severity === "error" ? "fail" : "inconclusive"}>{note.severity}</b>{" "}
            {note.isOwn ? <Link onClick={() => goTo(note)}>line {note.line}</Link> : `${note.file}:${note.line}`}:{" "}
            {note.message}
            <div class="soft">{note.details?.join("; ")}</div>
          </>,
        ]}
      />
    </div>
  );
}
