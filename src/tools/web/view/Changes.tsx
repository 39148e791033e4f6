// The differences between the run and the one before it.
import { shortClock } from "../shared/format";
import { ask, type Metric, type Outcome, type TimedEvent } from "./api";
import { NameHistory } from "./HistoryPanel";
import { LookupRows } from "./LookupRows";
import { ExpectationRow, metricText } from "./outcome";
import { rewrite, type ShownRun, showError } from "./scenario";
import { editedKey } from "./state";
import { Disclosure, Events, Link, List, Notes, VerdictWord } from "./widgets";

const extend = () => rewrite("Run twice as long", (source) => ask("extend", { source })).catch(showError);

export function Changes({ run, before }: { run: ShownRun; before: Outcome }) {
  const { outcome: after, lookup_changes: lookups, source } = run;
  const verdicts = pair(before.expectations, after.expectations, (expectation) => expectation.title).filter(
    ([a, b]) => a?.verdict !== b?.verdict,
  );
  const events = pair(before.events, after.events, (event: TimedEvent) => `${event.at} ${event.who} ${event.what}`);
  const [added, removed] = [events.flatMap(([a, b]) => (!a && b) || []), events.flatMap(([a, b]) => (!b && a) || [])];
  return (
    <>
      <h2>{run.change}</h2>
      <Notes
        lines={[
          before.digest === after.digest && "Every event is the same as in the run before.",
          before.seed !== after.seed && "The seeds differ, so any difference may be due to chance.",
          ...after.warnings.filter((warning) => !before.warnings.includes(warning)),
        ]}
      />
      {before.expectations.length + after.expectations.length > 0 && (
        <h3>
          Verdict:{" "}
          {before.verdict === after.verdict ? (
            "still"
          ) : (
            <>
              <VerdictWord verdict={before.verdict} /> →
            </>
          )}{" "}
          <VerdictWord verdict={after.verdict} />
        </h3>
      )}
      <List
        items={verdicts}
        row={([a, b]) => [
          <>
            {a ? <VerdictWord verdict={a.verdict} /> : "not listed"} →{" "}
            {b ? <ExpectationRow run={run} index={after.expectations.indexOf(b)} /> : `no longer listed: ${a?.title}`}
          </>,
        ]}
      />
      {editedKey.value && <NameHistory run={run} name={editedKey.value} />}
      <h3>Who lost which names</h3>
      <LookupRows rows={lookups?.lost ?? []} source={source} />
      {run.has_lookups &&
        run.picture.marks.some(
          (mark) => mark.kind === "step" || (mark.kind === "fault" && mark.until === run.picture.end),
        ) && (
          <p>
            The run ends at {shortClock(run.picture.end)}. Leases and registrations that expire later can hide further
            losses. <Link onClick={extend}>Run twice as long</Link>
          </p>
        )}
      <Notes
        lines={[
          run.has_lookups &&
            !lookups?.lost.length &&
            (lookups ? "No lookup fares worse than before." : "Not measured in the run before."),
          ...run.lookup_caveats,
        ]}
      />
      {!!lookups?.regained.length && (
        <>
          <h3>Who regained which names</h3>
          <LookupRows rows={lookups.regained} />
        </>
      )}
      <MetricChanges before={before} after={after} />
      {added.length > 0 && (
        <>
          <h3>New in the timeline</h3>
          <Events events={added} />
        </>
      )}
      {removed.length > 0 && (
        <Disclosure summary="No longer in the timeline">
          <Events events={removed} />
        </Disclosure>
      )}
      <Notes
        lines={[
          before.omitted_events + after.omitted_events > 0 &&
            "The timeline holds only the first few hundred events of a run, so these lists are incomplete.",
        ]}
      />
    </>
  );
}

function MetricChanges({ before, after }: { before: Outcome; after: Outcome }) {
  const changed = pair(before.metrics, after.metrics, (metric) => metric.name).filter(
    ([a, b]) => metricText(a) !== metricText(b),
  );
  const rank = (both: (Metric | undefined)[]) =>
    (both.some((metric) => metric?.is_key) ? 0 : 2) + (both.every(Boolean) ? 0 : 1);
  const trend = (a?: Metric, b?: Metric) => {
    if (!a?.text || !b?.text || a.max === b.max || !b.better || b.better === "neither") return null;
    return b.max < a.max === (b.better === "less") ? <span class="pass">better</span> : <span class="fail">worse</span>;
  };
  return (
    <>
      <h3>Metrics</h3>
      <Notes lines={[!changed.length && "No metric has changed."]} />
      <List
        items={changed.sort((a, b) => rank(a) - rank(b))}
        limit={8}
        columns={["metric", "before", "now", ""]}
        row={([a, b]) => [(b ?? a)?.title, metricText(a), metricText(b), trend(a, b)]}
      />
    </>
  );
}

/** Pairs the items that have the same key, in order. An item without a counterpart is paired with undefined. */
function pair<T>(before: T[], after: T[], key: (item: T) => string): [T?, T?][] {
  const unpaired = Map.groupBy(before, key);
  const paired = after.map((item): [T?, T?] => [unpaired.get(key(item))?.shift(), item]);
  return [...paired, ...[...unpaired.values()].flat().map((item): [T?, T?] => [item, undefined])];
}
