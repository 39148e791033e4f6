// Starts sweeps, searches and shrinking, and opens their results as runs.
import { signal } from "@preact/signals";
import { plural } from "../shared/format";
import { ask, type Item, type Options, type SweepSummary } from "./api";
import { SweepChart } from "./SweepChart";
import { type ShownRun, showError, workspace } from "./scenario";
import { show } from "./state";
import { Disclosure, Link, List, Notes, store, useAnswer, VerdictWord } from "./widgets";

interface Job {
  kind: "sweep" | "search" | "survive" | "shrink";
  /** The run whose scenario the job explores. */
  origin: ShownRun;
  items: Item[];
  progress?: number;
  controller: AbortController;
  /** How the job has ended, once it has. */
  status?: string;
  /** The answer: the sentences of a search or of shrinking, or the charts of a sweep. */
  summary?: string[] | SweepSummary;
}

/** The interval at which a running job is redrawn, in milliseconds. */
const REDRAW = 200;

const SINGLE_RANGE =
  "A range without `step` is one value, from which each run draws at random. Add a `step` for a curve.";

const job = signal<Job>();
const seeds = signal("10");
/** The path of the setting to vary, and its values, as `--vary` accepts them. */
const setting = signal("");
const values = signal("");

async function start(kind: Job["kind"], origin: ShownRun, request: (options: Options) => Promise<Job["summary"]>) {
  const own: Job = { kind, origin, items: [], controller: new AbortController() };
  const redraw = () => {
    job.value = { ...own };
  };
  const timer = setInterval(redraw, REDRAW);
  redraw();
  try {
    own.summary = await request({
      signal: own.controller.signal,
      onItem: (item) => own.items.push(item),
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
  const study = (kind: "search" | "survive") => start(kind, run, (options) => ask(kind, { source }, options));
  return (
    <>
      <fieldset disabled={job.value && !job.value.status}>
        <legend>Run many variations of this scenario</legend>
        <SweepForm run={run} />
        <p class="tools">
          <button type="button" onClick={() => study("survive")}>
            Find single points of failure
          </button>{" "}
          switches off each part in turn, as <code>winstorm survive</code> does
        </p>
        <p class="tools">
          <button type="button" onClick={() => study("search")}>
            Search
          </button>{" "}
          adds one fault at a time to find bugs
        </p>
        <p class="tools">
          <button
            type="button"
            disabled={run.outcome.verdict !== "fail"}
            onClick={() => start("shrink", run, (options) => ask("shrink", { source }, options))}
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

function SweepForm({ run }: { run: ShownRun }) {
  const { source, varied } = run;
  const { answer: suggestions = [] } = useAnswer("settings", { source });
  const sweep = (event: Event) => {
    event.preventDefault();
    const vary = setting.value.trim() ? `${setting.value.trim()}=${values.value.trim()}` : null;
    start("sweep", run, (options) => ask("sweep", { source, seeds: Number(seeds.value), vary }, options));
  };
  const chooseSetting = (path: string) => {
    setting.value = path;
    values.value = suggestions.find((suggestion) => suggestion.path === path)?.values ?? values.value;
  };
  const others = varied.map(({ name }) => name).filter((name) => name !== setting.value);
  return (
    <form class="sweep-form" onSubmit={sweep}>
      <label for="setting">Setting</label>
      <input
        id="setting"
        list="settings"
        placeholder="choose or type one, or vary only the seed"
        value={setting.value}
        onInput={(event) => chooseSetting(event.currentTarget.value)}
      />
      <datalist id="settings">
        {suggestions.map(({ path }) => (
          <option key={path} value={path} />
        ))}
      </datalist>
      <label for="values">Values</label>
      <input
        id="values"
        required
        disabled={!setting.value.trim()}
        placeholder="5min..30min step 5min, or 1s,2s,5s"
        value={values.value}
        onInput={store(values)}
      />
      <button type="submit">Sweep</button>
      <label>
        seeds 1 to <input type="number" required min={1} max={100000} value={seeds.value} onInput={store(seeds)} />
        {others.length > 0 && ` with each ${others.join(" and ")}`}
      </label>
    </form>
  );
}

function Results({ job }: { job: Job }) {
  const { kind, origin, items, progress, status, summary, controller } = job;
  const { fail = [], inconclusive = [], pass = [] } = Object.groupBy(items, (item) => item.verdict ?? "pass");
  // The chart has a point for each run that passed.
  const hasChart = summary && !Array.isArray(summary) && summary.charts.length > 0;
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
      {Array.isArray(summary) ? (
        <Notes lines={summary} />
      ) : (
        summary && (
          <>
            <Notes lines={[summary.picks.length === 1 && !!summary.picks[0]?.[0]?.includes("..") && SINGLE_RANGE]} />
            <SweepChart
              summary={summary}
              onOpen={(title, seed, picks, metric) =>
                workspace.openResult(origin.version, kind, { title, open: { seed, picks } }, metric).catch(showError)
              }
            />
            <Disclosure summary="Summary and metrics">
              <pre>{summary.text}</pre>
              <p class="soft">Any commands above refer to the saved file.</p>
            </Disclosure>
          </>
        )
      )}
      <List
        items={[...fail, ...inconclusive, ...(hasChart ? [] : pass)]}
        limit={20}
        row={(item) => [
          <>
            {item.verdict && <VerdictWord verdict={item.verdict} />}{" "}
            <Link
              onClick={() => workspace.openResult(origin.version, kind, item).then(() => show("Result"), showError)}
            >
              {item.title}
            </Link>
            <Notes lines={item.details} />
          </>,
        ]}
      />
    </section>
  );
}
