// The verdict, the commands on the scenario as a whole, and messages about its state.
import { plural, shortClock } from "../shared/format";
import { firstSplitBrain } from "../shared/picture";
import { ask } from "./api";
import { showsExamples } from "./Examples";
import { download, isDisconnected, save } from "./files/browser.ts";
import type { Version } from "./files/history.ts";
import { check, history, notice, progress, rewrite, run, runError, showError, version, workspace } from "./scenario";
import { seek, show } from "./state";
import { Variants } from "./Variants";
import { assign, Field, Link, VerdictWord } from "./widgets";

/** Saves the text to its file. An example has no folder, so it is downloaded. */
export function saveOrDownload() {
  if (version.value?.is_example) download();
  else save();
}

function saveAs() {
  const name = prompt(
    "Name of a new file in the scenario's folder:",
    workspace.file.value?.replace(/(\.toml)?$/, "-2.toml"),
  );
  if (name) save(name);
}

function setSeed(seed: string) {
  rewrite(`Use seed ${seed}`, (source) => ask("variant", { source, seed, picks: [] })).catch(showError);
}

export function Header() {
  const [outcome, current, { versions, index }] = [run.value?.outcome, version.value, history.value];
  const splitBrain = run.value && firstSplitBrain(run.value.picture);
  return (
    <header>
      <h1 title={outcome?.title}>
        {outcome && <VerdictWord verdict={outcome.verdict} />}{" "}
        {splitBrain && (
          <>
            <button type="button" class="split-brain" title={splitBrain.title} onClick={() => seek(splitBrain.at)}>
              Split brain at {shortClock(splitBrain.at)}
            </button>{" "}
          </>
        )}
        {outcome?.title ?? "winstorm"}
      </h1>
      {run.value && <Variants run={run.value} />}
      {current && (
        <div class="tools">
          <span class="soft">
            {workspace.file.value}
            {workspace.isModified.value && " (unsaved)"}
          </span>
          {outcome && (
            <span>
              seed <Field aria-label="Seed" size={3} value={outcome.seed} onCommit={setSeed} />
            </span>
          )}
          <button type="button" disabled={index < 1} title={current.change} onClick={() => workspace.travel(-1)}>
            Undo
          </button>
          <button
            type="button"
            disabled={!versions[index + 1]}
            title={versions[index + 1]?.change}
            onClick={() => workspace.travel(1)}
          >
            Redo
          </button>
          <button type="button" onClick={saveOrDownload}>
            {current.is_example ? "Download" : "Save"}
          </button>
          {!current.is_example && (
            <button type="button" onClick={saveAs}>
              Save as…
            </button>
          )}
          <button type="button" onClick={assign(showsExamples, !showsExamples.value)}>
            {showsExamples.value ? "Back to the run" : "Examples"}
          </button>
        </div>
      )}
      {progress.value !== undefined && <progress aria-label="Running" value={progress.value} />}
    </header>
  );
}

export function Status() {
  const errors = check.value?.errors.length;
  return (
    <div class="status" role="status">
      {!!progress.value && (
        <p>
          Running {workspace.file.value}: {Math.floor(progress.value * 100)} %
        </p>
      )}
      {runError.value && (
        <p class="problem">
          {errors ? (
            <>
              The text has <Link onClick={() => show("Edit")}>{plural(errors, "error")}</Link>
            </>
          ) : (
            `The scenario did not run: ${runError.value}`
          )}
          .{run.value && " The page shows the last good run."}
        </p>
      )}
      <ConflictNotice />
      <UnsavedNotices />
      {isDisconnected.value && (
        <p class="problem">
          winstorm view is no longer running. <Link onClick={download}>Download the text</Link>
        </p>
      )}
      {notice.value && (
        <p class={notice.value.isError ? "problem" : ""}>
          {notice.value.isError && "Error: "}
          {notice.value.text} <Link onClick={assign(notice, undefined)}>Dismiss</Link>
        </p>
      )}
    </div>
  );
}

/** Says that the page does not show what is on disk, and offers the ways out. */
function ConflictNotice() {
  const conflict = workspace.conflict.value;
  if (!conflict) return null;
  const { kind, file } = conflict;
  if (kind === "missing") return <p class="problem">{file} can no longer be read.</p>;
  return (
    <p class="problem">
      {kind === "changed" ? file : `A file that ${file} reads`} has changed on disk.{" "}
      <Link onClick={() => workspace.reload().catch(showError)}>Load it</Link>, or{" "}
      <Link onClick={saveAs}>save your version under another name</Link>.
    </p>
  );
}

/** Lists the unsaved texts other than the one that is shown. */
function UnsavedNotices() {
  const resume = (left: Version) => {
    workspace.resume(left);
    showsExamples.value = false;
  };
  const others = workspace.unsaved.value.filter((left) => left.draft !== version.value?.draft);
  return others.map((left) => (
    <p key={left.draft}>
      Your version of {workspace.fileOf(left)} is not saved. <Link onClick={() => resume(left)}>Return to it</Link>, or{" "}
      <Link onClick={() => workspace.discard(left)}>discard it</Link>.
    </p>
  ));
}
