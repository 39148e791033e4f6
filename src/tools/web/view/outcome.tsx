// The parts of a run's outcome that both the result and the changes show.
import type { Metric } from "./api";
import type { ShownRun } from "./scenario";
import { Why } from "./Why";
import { VerdictWord } from "./widgets";

/** Formats a metric so that no line break separates a number from its unit. */
export const metricText = (metric?: Metric) => metric?.text?.replace(/(\d) /g, "$1\u00a0") ?? "not measured";

export function ExpectationRow({ run, index }: { run: ShownRun; index: number }) {
  const expectation = run.outcome.expectations[index];
  return (
    expectation && (
      <>
        <VerdictWord verdict={expectation.verdict} /> {expectation.title}
        <div class="soft">{expectation.detail}</div>
        {expectation.at !== null && <Why source={run.source} failure={{ expectation: index }} />}
      </>
    )
  );
}
