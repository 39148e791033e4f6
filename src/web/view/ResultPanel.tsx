// The verdicts, failed lookups, metrics and timeline of the run.
import { plural } from "../shared/format";
import type { Metric } from "./api";
import { openVariant } from "./files";
import { LookupRows } from "./LookupRows";
import { type ShownRun, showError } from "./scenario";
import { Why } from "./Why";
import { Disclosure, Events, Link, List, Notes, VerdictWord } from "./widgets";

export function ResultPanel({ run }: { run: ShownRun }) {
  const { expectations, metrics, events, omitted_events, warnings, digest } = run.outcome;
  const failedFirst = [...expectations.entries()].sort(
    ([, a], [, b]) => +(a.verdict === "pass") - +(b.verdict === "pass"),
  );
  const metric = (it: Metric) => [it.title, metricText(it)];
  return (
    <>
      <Introduction run={run} />
      <Notes lines={warnings} />
      <h3>Expectations</h3>
      <Notes lines={[!expectations.length && "The scenario has no expectations."]} />
      <List items={failedFirst} row={([index]) => [<ExpectationRow run={run} index={index} />]} />
      <h3>Failed and slow lookups</h3>
      <LookupRows rows={run.lookup_problems} source={run.source} />
      <Notes lines={[run.has_lookups && !run.lookup_problems.length && "None.", ...run.lookup_caveats]} />
      <h3>Metrics</h3>
      <List items={metrics.filter((it) => it.is_key)} limit={20} row={metric} />
      <Disclosure summary="All metrics">
        <List items={metrics} limit={100} row={metric} />
      </Disclosure>
      <h3>Timeline</h3>
      <Events events={events} />
      <Notes lines={[omitted_events > 0 && `Messages has ${plural(omitted_events, "more event")}.`]} />
      <p class="soft">
        Digest of this run: <code id="digest">{digest}</code>
      </p>
    </>
  );
}

function Introduction({ run }: { run: ShownRun }) {
  const open = (pick: string) =>
    openVariant(run, "variant", { title: pick, open: { seed: run.outcome.seed, picks: [pick] } }).catch(showError);
  return (
    <>
      <p class="card">
        Choose a time with the slider, then click anything on the map to inspect it or break it. Explore can try every
        single point of failure for you.
      </p>
      {run.symptom && (
        <p>
          <b>Documented failure:</b> {run.symptom}. PASS means that the run reproduces it.
        </p>
      )}
      {run.settings.length > 0 && (
        <>
          <p>
            <b>This is the base scenario, without any of its alternative plans or settings.</b>
          </p>
          <Disclosure summary="Open an alternative">
            <List
              items={run.settings.flat()}
              row={(it) => [<Link onClick={() => open(it)}>{it.replace(/^vary\./, "")}</Link>]}
            />
          </Disclosure>
        </>
      )}
      {run.about.length > 0 && (
        <details open={!!run.symptom}>
          <summary>About this scenario</summary>
          <Notes lines={run.about.join("\n").split("\n\n")} />
        </details>
      )}
      <Disclosure summary="Keyboard shortcuts">
        <Notes
          lines={[
            "`1` to `7` open a panel, `m` goes to the map, `t` to the slider; `p` plays, `,` and `.` step; `Ctrl-Z`, `Ctrl-Y` and `Ctrl-S` undo, redo and save.",
          ]}
        />
      </Disclosure>
    </>
  );
}

/** Formats a metric so that no line break separates a number from its unit. */
export const metricText = (it?: Metric) => it?.text?.replace(/(\d) /g, "$1\u00a0") ?? "not measured";

export function ExpectationRow({ run, index }: { run: ShownRun; index: number }) {
  const it = run.outcome.expectations[index];
  return (
    it && (
      <>
        <VerdictWord verdict={it.verdict} /> {it.title}
        <div class="soft">{it.detail}</div>
        {it.at !== null && <Why source={run.source} failure={{ expectation: index }} />}
      </>
    )
  );
}
