// The answer at the top of the page: what happened, who was hurt and for how long, and the headline figures.
import { duration, plural, shortClock, timeRange } from "../shared/format";
import type { Figure, Victims } from "./api";
import type { ShownRun } from "./scenario";
import { seek, showOpening } from "./state";
import { Link } from "./widgets";

/** The number of kinds of harm, and the number of figures, for which there is room. */
const HARMS_MAX = 2;
const FIGURES_MAX = 3;

export function Synopsis({ run }: { run: ShownRun }) {
  return (
    <section class="synopsis" aria-label="Summary">
      <Cause run={run} />
      <Hurt run={run} />
      {figuresOf(run).map(({ title, value, remark }) => (
        <div key={title} class="figure">
          <small>{title}</small>
          <strong>{value}</strong>
          <p class="soft">{remark}</p>
        </div>
      ))}
    </section>
  );
}

function Cause({ run }: { run: ShownRun }) {
  const { opening, marks, end } = run.picture;
  const { cause } = opening;
  const faults = marks.filter((mark) => mark.kind === "fault").length;
  const others = faults - (cause?.kind === "fault" ? 1 : 0);
  const failures = run.outcome.expectations.filter((expectation) => expectation.verdict === "fail");
  const [failure] = failures.sort((a, b) => (a.at ?? end) - (b.at ?? end));
  const failedAt = failure?.at ?? end;
  return (
    <div>
      <small>What happened</small>
      <b>{cause?.title ?? (faults ? "No fault before the failure" : "No fault in this run")}</b>
      <p>
        {cause && <Link onClick={() => showOpening(run)}>{timeRange(cause.at, cause.until, end)}</Link>}
        {others > 0 && <span class="soft"> · {plural(others, cause?.kind === "fault" ? "other fault" : "fault")}</span>}
        {!cause && !faults && !failure && <span class="soft">Click anything on the map to break it.</span>}
      </p>
      {failure && (
        <p class="fail" title={failure.detail}>
          The check “{failure.title}” failed
          {failedAt < end && (
            <>
              {" "}
              at <Link onClick={() => seek(failedAt)}>{shortClock(failedAt)}</Link>
            </>
          )}
          {failures.length > 1 && ` (and ${failures.length - 1} more)`}
        </p>
      )}
    </div>
  );
}

function Hurt({ run }: { run: ShownRun }) {
  const { opening, end } = run.picture;
  const harms = [
    ...run.victims.map((victims) => ({
      isSevere: victims.harm !== "slow",
      what: sentence(victims),
      when:
        timeRange(victims.from, victims.until ?? end, end) +
        (isRegained(victims) ? ", when the last one got an answer again" : ""),
    })),
    ...opening.losses.map((what) => ({ isSevere: true, what, when: "" })),
  ];
  const [first, ...rest] = harms.sort((a, b) => +b.isSevere - +a.isSevere).slice(0, HARMS_MAX);
  const period = `from ${shortClock(opening.cause?.at ?? opening.from)} to ${shortClock(opening.until)}`;
  return (
    <div>
      <small>Who was hurt{run.are_lookups_estimated && " (the scenario estimates who looks up which name)"}</small>
      {first ? (
        <>
          <b>{first.what}</b>
          <p>{first.when}</p>
        </>
      ) : (
        <>
          <b>{run.has_lookups ? "No lookup failed or was slow" : "Not measured"}</b>
          <p class="soft">{run.has_lookups ? period : "No lookups were recorded in this run."}</p>
        </>
      )}
      {rest.map(({ what, when }) => (
        <p key={what} class="soft further" title={`${what} ${when}`}>
          {what} {when}
        </p>
      ))}
    </div>
  );
}

const isRegained = ({ harm, until }: Victims) => harm === "failed" && until !== null;

function sentence({ harm, who, names, longest_wait }: Victims) {
  switch (harm) {
    case "slow":
      return `${who} waited up to ${duration(longest_wait ?? 0)} for an answer`;
    case "owner-down":
      return `${who} looked up a host that was down (${names})`;
    case "client-down":
      return `${who} went down and missed lookups`;
    default:
      return `${who} could not resolve ${names}`;
  }
}

/** Returns the headline figures or, if the run has none, the share of lookups that succeeded. */
function figuresOf({ outcome: { figures, metrics } }: ShownRun): Figure[] {
  if (figures.length) return figures.slice(0, FIGURES_MAX);
  const metric = metrics.find(({ name }) => name === "lookup.success");
  return metric?.text ? [{ title: metric.title, value: metric.text, remark: "in the whole run" }] : [];
}
