// The changes since the previous run, if there was one, and the verdicts, failed lookups, metrics and timeline of the run.
import { plural } from "../shared/format";
import type { Metric } from "./api";
import { Changes } from "./Changes";
import { LookupRows } from "./LookupRows";
import { ExpectationRow, metricText } from "./outcome";
import type { ShownRun } from "./scenario";
import { Disclosure, Events, List, Notes } from "./widgets";

const HELP = [
  "The wheel zooms the map and the timeline, and a drag moves them. Drag a fault, or one of its ends, to change it.",
  "`1` to `4` open a panel; `m` goes to the map, `t` to the slider and `f` to the faults. `p` plays, `,` and `.` step. `Ctrl-Z`, `Ctrl-Y` and `Ctrl-S` undo, redo and save.",
  "On the map, the arrow keys move, `+` and `-` zoom. On the timeline, `a` and `d` move, `w` and `s` zoom. In both, `0` shows everything.",
];

export function ResultPanel({ run }: { run: ShownRun }) {
  return (
    <>
      {run.before ? (
        <>
          <Changes run={run} before={run.before} />
          <Disclosure summary="The result of the whole run">
            <WholeRun run={run} />
          </Disclosure>
        </>
      ) : (
        <WholeRun run={run} />
      )}
      <Disclosure summary="Mouse and keyboard">
        <Notes lines={HELP} />
      </Disclosure>
      <p class="soft">
        Digest of this run: <code id="digest">{run.outcome.digest}</code>
      </p>
    </>
  );
}

function WholeRun({ run }: { run: ShownRun }) {
  const { expectations, metrics, events, omitted_events, warnings } = run.outcome;
  const failedFirst = [...expectations.entries()].sort(
    ([, a], [, b]) => +(a.verdict === "pass") - +(b.verdict === "pass"),
  );
  const earlier = events.filter((event) => event.at < (run.picture.opening.cause?.at ?? 0));
  const metric = (measured: Metric) => [measured.title, metricText(measured)];
  return (
    <>
      <Introduction run={run} />
      <Notes lines={warnings} />
      <h3>Expectations</h3>
      <Notes lines={[!expectations.length && "The scenario has no expectations."]} />
      <List items={failedFirst} row={([index]) => [<ExpectationRow run={run} index={index} />]} />
      <h3>Failed and slow lookups</h3>
      <LookupRows rows={run.lookup_problems} source={run.source} />
      <Notes
        lines={[run.has_lookups && !run.lookup_problems.length && "None.", ...(run.before ? [] : run.lookup_caveats)]}
      />
      <h3>Metrics</h3>
      <List items={metrics.filter((measured) => measured.is_key)} limit={20} row={metric} />
      <Disclosure summary="All metrics">
        <List items={metrics} limit={100} row={metric} />
      </Disclosure>
      <h3>Timeline</h3>
      {earlier.length > 0 && (
        <Disclosure summary={plural(earlier.length, "earlier event")}>
          <Events events={earlier} />
        </Disclosure>
      )}
      <Events events={events.slice(earlier.length)} />
      <Notes lines={[omitted_events > 0 && `Messages has ${plural(omitted_events, "more event")}.`]} />
    </>
  );
}

function Introduction({ run }: { run: ShownRun }) {
  return (
    <>
      {run.symptom && (
        <p>
          <b>Documented failure:</b> {run.symptom}. PASS means that the run reproduces it.
        </p>
      )}
      {run.about.length > 0 && (
        <details open={!!run.symptom}>
          <summary>About this scenario</summary>
          <Notes lines={run.about.join("\n").split("\n\n")} />
        </details>
      )}
    </>
  );
}
