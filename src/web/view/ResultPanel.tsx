// The verdicts, failed lookups, metrics and timeline of the run.
import { plural } from "../shared/format";
import type { Metric } from "./api";
import { LookupRows } from "./LookupRows";
import type { ShownRun } from "./scenario";
import { Why } from "./Why";
import { Disclosure, Events, List, Notes, VerdictWord } from "./widgets";

export function ResultPanel({ run }: { run: ShownRun }) {
  const { expectations, metrics, events, omitted_events, warnings, digest } = run.outcome;
  const failedFirst = [...expectations.entries()].sort(
    ([, a], [, b]) => +(a.verdict === "pass") - +(b.verdict === "pass"),
  );
  const metric = (it: Metric) => [it.title, it.text ?? "not measured"];
  return (
    <>
      <p class="card">Choose a time with the slider, then click anything on the map to inspect it or break it.</p>
      {run.about.length > 0 && (
        <Disclosure summary="About this scenario">
          <Notes lines={run.about.join("\n").split("\n\n")} />
        </Disclosure>
      )}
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
