// The verdict, the commands on the scenario as a whole, and messages about its state.
import { plural, shortClock } from "../shared/format";
import { firstSplitBrain } from "../shared/picture";
import { ask } from "./api";
import { showsExamples } from "./Examples";
import { conflict, download, isDisconnected, isModified, reload, save } from "./files";
import { check, history, notice, progress, rewrite, run, runError, showError, travel, version } from "./scenario";
import { seek, show } from "./state";
import { Variants } from "./Variants";
import { assign, Field, Link, VerdictWord } from "./widgets";

/** Saves the text to its file. An example has no folder, so it is downloaded. */
export function saveOrDownload() {
  if (version.value?.is_example) download();
  else if (version.value) save(version.value.file).catch(showError);
}

function saveAs() {
  const name = prompt(
    "Name of a new file in the scenario's folder:",
    version.value?.file.replace(/(\.toml)?$/, "-2.toml"),
  );
  if (name) save(name).catch(showError);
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
            {current.file}
            {isModified.value && " (unsaved)"}
          </span>
          {outcome && (
            <span>
              seed <Field aria-label="Seed" size={3} value={outcome.seed} onCommit={setSeed} />
            </span>
          )}
          <button type="button" disabled={index < 1} title={current.change} onClick={() => travel(-1)}>
            Undo
          </button>
          <button
            type="button"
            disabled={!versions[index + 1]}
            title={versions[index + 1]?.change}
            onClick={() => travel(1)}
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
  const [errors, file] = [check.value?.errors.length, version.value?.is_example === false && version.value.file];
  return (
    <div class="status" role="status">
      {!!progress.value && (
        <p>
          Running {version.value?.file}: {Math.floor(progress.value * 100)} %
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
      {file && conflict.value === "changed" && (
        <p class="problem">
          {file} has changed on disk. <Link onClick={() => reload(file).catch(showError)}>Load it</Link>, or{" "}
          <Link onClick={saveAs}>save your version under another name</Link>.
        </p>
      )}
      {file && conflict.value === "missing" && <p class="problem">{file} can no longer be read.</p>}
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
