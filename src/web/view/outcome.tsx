// The parts of a run's outcome that both the result and the changes show.
import type { Metric } from "./api";
import type { ShownRun } from "./scenario";
import { Why } from "./Why";
import { VerdictWord } from "./widgets";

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
