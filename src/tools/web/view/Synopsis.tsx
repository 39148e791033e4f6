// The answer at the top of the page: what happened, who was hurt and for how long, and the headline figures.
import { duration, grouped, plural, shortClock, timeRange } from "../shared/format";
import type { Figure, Victims } from "./api";
import type { ShownRun } from "./scenario";
import { seek, showOpening } from "./state";
import { Link } from "./widgets";

/** The number of kinds of harm, and the number of figures, for which there is room. No headline figure is left out. */
const HARMS_MAX = 2;
const FIGURES_MAX = 3;
/** The number of characters above which a figure is set smaller, to stay on one line. */
const SHORT_FIGURE = 12;

export function Synopsis({ run }: { run: ShownRun }) {
  return (
    <section class="synopsis" aria-label="Summary">
      <Cause run={run} />
      <Hurt run={run} />
      {figuresOf(run).map(({ title, value, remark }) => (
        <div key={title} class="figure">
          <small>{title}</small>
          <strong class={value.length > SHORT_FIGURE ? "long" : ""}>{value}</strong>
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
  const isFault = cause?.kind === "fault";
  const others = isFault ? faults - 1 : faults;
  const failures = run.outcome.expectations.filter((expectation) => expectation.verdict === "fail");
  const [failure] = failures.sort((a, b) => (a.at ?? end) - (b.at ?? end));
  const isCalm = !cause && !faults && !failure && !run.victims.length && !opening.losses.length;
  const failedAt = failure?.at ?? end;
  return (
    <div>
      <small>What happened</small>
      <b>{cause?.title ?? (faults ? "No fault or step explains this" : "No fault in this run")}</b>
      <p>
        {cause && <Link onClick={() => showOpening(run)}>{timeRange(cause.at, cause.until, end)}</Link>}
        {others > 0 && <span class="soft"> (the run has {plural(others, isFault ? "other fault" : "fault")})</span>}
        {isCalm && <span class="soft">Click anything on the map to break it.</span>}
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
  const { opening } = run.picture;
  const harms = [
    ...run.victims.map((victims) => ({
      isSevere: victims.harm !== "slow",
      what: sentence(victims),
      when: period(victims),
    })),
    ...opening.losses.map((what) => ({ isSevere: true, what, when: "" })),
  ];
  const [first, ...rest] = harms.sort((a, b) => +b.isSevere - +a.isSevere).slice(0, HARMS_MAX);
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
          <b>{run.has_lookups ? "Nobody" : "No service was interrupted"}</b>
          <p class="soft">
            {run.has_lookups
              ? `No lookup failed or was slow${opening.cause ? " because of this" : ""}.`
              : "Lookups were not measured."}
          </p>
        </>
      )}
      {rest.map(({ what, when }) => (
        <p key={what} class="soft">
          {what} {when}
        </p>
      ))}
    </div>
  );
}

/** States when the victims were hurt, and for how long. */
function period({ harm, from, until, longest, hosts, unrecovered }: Victims) {
  const between = `between ${shortClock(from)} and ${shortClock(until)}`;
  if (harm !== null && harm !== "failed" && harm !== "wrong-address") return between;
  if (!unrecovered) return `for ${hosts > 1 ? "up to " : ""}${duration(longest)}, ${between}`;
  const who = unrecovered < hosts ? `; ${grouped(unrecovered)} had not recovered at` : " to";
  return `from ${shortClock(from)}${who} the end of the run (at least ${duration(longest)})`;
}

function sentence({ harm, who, names, longest }: Victims) {
  switch (harm) {
    case null:
      return `${who} had no service`;
    case "slow":
      return `${who} waited up to ${duration(longest)} for an answer`;
    case "owner-down":
      return `${who} looked up a host that was down (${names})`;
    case "client-down":
      return `${who} went down and missed lookups`;
    case "wrong-address":
      return `${who} got a stale or wrong address for ${names}`;
    case "failed":
      return `${who} could not resolve ${names}`;
  }
}

/** Returns the headline figures, followed by the share of correct lookups if it is telling. */
function figuresOf({ outcome: { figures, metrics } }: ShownRun): Figure[] {
  const success = metrics.find(({ name }) => name === "lookup.success");
  const isTelling = success?.text && (success.max < 99 || !figures.length);
  const further = isTelling ? [{ title: success.title, value: success.text ?? "", remark: "in the whole run" }] : [];
  return [...figures, ...further].slice(0, Math.max(FIGURES_MAX, figures.length));
}
