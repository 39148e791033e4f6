// Starts sweeps, searches and shrinking, and opens their results as runs.
import { signal } from "@preact/signals";
import { plural } from "../shared/format";
import { ask, type Item, type Options } from "./api";
import { openVariant } from "./files";
import { type ShownRun, showError } from "./scenario";
import { show } from "./state";
import { Disclosure, Link, List, Notes, store, VerdictWord } from "./widgets";

interface Job {
  kind: "sweep" | "search" | "shrink";
  /** The run whose scenario the job explores. */
  origin: ShownRun;
  items: Item[];
  progress?: number;
  controller: AbortController;
  /** How the job has ended, once it has. */
  status?: string;
  summary: string[];
}

/** The interval at which a running job is redrawn, in milliseconds. */
const REDRAW = 200;

const job = signal<Job>();
const seeds = signal("20");

async function start(kind: Job["kind"], origin: ShownRun, request: (options: Options) => Promise<string[]>) {
  const own: Job = { kind, origin, items: [], summary: [], controller: new AbortController() };
  const redraw = () => {
    job.value = { ...own };
  };
  const timer = setInterval(redraw, REDRAW);
  redraw();
  try {
    own.summary = await request({
      signal: own.controller.signal,
      onItem: (it) => own.items.push(it),
      onProgress: (share) => {
        own.progress = share;
      },
    });
    own.status = "Finished";
  } catch (error) {
    own.status = own.controller.signal.aborted
      ? "Canceled, so the results are incomplete"
      : `Stopped: ${(error as Error).message}`;
  }
  clearInterval(timer);
  redraw();
}

export function ExplorePanel({ run }: { run: ShownRun }) {
  const { source } = run;
  const search = (only_single_points: boolean) =>
    start("search", run, (it) => ask("search", { source, only_single_points }, it));
  const sweep = (event: Event) => {
    event.preventDefault();
    start("sweep", run, (it) => ask("sweep", { source, seeds: Number(seeds.value) }, it));
  };
  return (
    <>
      <fieldset disabled={job.value && !job.value.status}>
        <legend>Run many variations of this scenario</legend>
        <form class="tools" onSubmit={sweep}>
          <button type="submit">Sweep</button>
          <label>
            seeds 1 to <input type="number" required min={1} max={100000} value={seeds.value} onInput={store(seeds)} />
          </label>
          {run.settings.length > 0 &&
            `with ${plural(
              run.settings.reduce((count, it) => count * it.length, 1),
              "setting",
            )} from [vary]`}
        </form>
        <p class="tools">
          <button type="button" onClick={() => search(true)}>
            Find single points of failure
          </button>{" "}
          switches off each part in turn
        </p>
        <p class="tools">
          <button type="button" onClick={() => search(false)}>
            Search
          </button>{" "}
          adds one fault at a time to find bugs
        </p>
        <p class="tools">
          <button
            type="button"
            disabled={run.outcome.verdict !== "fail"}
            onClick={() => start("shrink", run, (it) => ask("shrink", { source }, it))}
          >
            Shrink
          </button>{" "}
          reduces a failing run to a small scenario
        </p>
      </fieldset>
      {job.value && <Results job={job.value} />}
    </>
  );
}

function Results({ job }: { job: Job }) {
  const { kind, origin, items, progress, status, summary, controller } = job;
  const { fail = [], inconclusive = [], pass = [] } = Object.groupBy(items, (it) => it.verdict ?? "pass");
  return (
    <section class="job">
      <h3>
        Results of {kind} on {origin.file}
      </h3>
      <p class="tools" role="status">
        {status ? (
          `${status}.`
        ) : (
          <>
            <progress value={progress} />
            <button type="button" onClick={() => controller.abort()}>
              Cancel
            </button>
          </>
        )}
        <span>
          {plural(items.length, "result")}
          {kind === "sweep" && `, ${fail.length} failed`}
        </span>
      </p>
      {kind === "sweep" ? (
        summary[0] && (
          <Disclosure summary="Summary and metrics">
            <pre>{summary[0]}</pre>
            <p class="soft">Any commands above refer to the saved file.</p>
          </Disclosure>
        )
      ) : (
        <Notes lines={summary} />
      )}
      <List
        items={[...fail, ...inconclusive, ...pass]}
        limit={20}
        row={(it) => [
          <>
            {it.verdict && <VerdictWord verdict={it.verdict} />}{" "}
            <Link onClick={() => openVariant(origin, kind, it).then(() => show("Result"), showError)}>{it.title}</Link>
            <Notes lines={it.details} />
          </>,
        ]}
      />
    </section>
  );
}
