// The chart of a sweep: a point for each run, which opens that run, and a line through the medians.
import { useState } from "preact/hooks";
import { plural } from "../shared/format";
import { useSize } from "../shared/size";
import type { SweepChart as Chart, RunPoint, SweepSummary } from "./api";
import { Notes } from "./widgets";

const HEIGHT = 270;
/** The space around the plot, in pixels. */
const MARGIN = { left: 70, right: 26, top: 12, bottom: 42 };
/** The approximate width of a character in a tick's label, in pixels. */
const CHARACTER = 6.5;
const COLORS = 4;

interface Props {
  summary: SweepSummary;
  onOpen(title: string, seed: string, picks: string[], metric: string): void;
}

export function SweepChart({ summary: { charts, picks }, onOpen }: Props) {
  const [index, setIndex] = useState(0);
  const [opened, setOpened] = useState<string>();
  const chart = charts[index];
  if (!chart) return <Notes lines={["The runs recorded no metric to draw."]} />;
  const nameOf = (run: RunPoint) => [...(picks[run.combination] ?? []), `seed ${run.seed}`].join(", ");
  const open = (run: RunPoint) => {
    setOpened(nameOf(run));
    onOpen(nameOf(run), run.seed, picks[run.combination] ?? [], chart.metric);
  };
  const hasLines = chart.curves.some((curve) => curve.is_continuous);
  return (
    <figure class="sweep">
      <select aria-label="Metric" value={index} onChange={(event) => setIndex(Number(event.currentTarget.value))}>
        {charts.map(({ title }, index) => (
          <option key={title} value={index}>
            {title}
          </option>
        ))}
      </select>
      <Plot chart={chart} opened={opened} nameOf={nameOf} onOpen={open} />
      {chart.curves.length > 1 && (
        <p class="curves">
          {chart.curves.map(({ name }, index) => (
            <span key={name} class={`series-${index % COLORS}`}>
              {name}
            </span>
          ))}
        </p>
      )}
      <figcaption class="soft">
        Each point is a run; click one to open it.
        {hasLines && " The line is the median."}
        {chart.runs.some((run) => run.verdict === "fail") && " Red points failed."}
        {chart.runs.some((run) => run.is_lower_bound) && " A triangle is a lower bound."}
        {chart.runs.some((run) => run.y === null) && " The median leaves out the runs without a value."}
        {chart.omitted_runs > 0 && ` Not drawn: ${plural(chart.omitted_runs, "run")}.`}
      </figcaption>
    </figure>
  );
}

interface PlotProps {
  chart: Chart;
  /** The name of the run that was opened last. */
  opened?: string;
  nameOf(run: RunPoint): string;
  onOpen(run: RunPoint): void;
}

function Plot({ chart, opened, nameOf, onOpen }: PlotProps) {
  const { ref, width } = useSize();
  const x = (share: number) => MARGIN.left + share * (width - MARGIN.left - MARGIN.right);
  // The runs in which the metric was not measured have a row of their own above the scale.
  const hasUnmeasured = chart.runs.some((run) => run.y === null);
  const [top, bottom] = [MARGIN.top + (hasUnmeasured ? 26 : 0), HEIGHT - MARGIN.bottom];
  const y = (share: number | null) => (share === null ? MARGIN.top : bottom - share * (bottom - top));
  // A label is left out if it would touch the previous one.
  let freeFrom = -Infinity;
  const xLabels = chart.x.ticks.filter(([share, label]) => {
    const half = (label.length * CHARACTER) / 2 + 3;
    const fits = x(share) - half >= freeFrom;
    if (fits) freeFrom = x(share) + half;
    return fits;
  });
  const line = (medians: (number | null)[]) =>
    medians.map((median, tick) => {
      const command = tick > 0 && medians[tick - 1] !== null ? "L" : "M";
      return median === null ? "" : `${command}${x(chart.x.ticks[tick]?.[0] ?? 0)} ${y(median)}`;
    });
  return (
    <div ref={ref} class="plot">
      <svg width={width} height={HEIGHT} role="img" aria-label={`${chart.title} over ${chart.x.title}`}>
        {chart.y.ticks.map(([share, label]) => (
          <g key={label}>
            <path class="grid" d={`M${x(0) - 8} ${y(share)}H${x(1) + 8}`} />
            <text x={x(0) - 12} y={y(share) + 4} text-anchor="end">
              {label}
            </text>
          </g>
        ))}
        {hasUnmeasured && (
          <text x={x(0) - 12} y={y(null) + 4} text-anchor="end">
            no value
          </text>
        )}
        {xLabels.map(([share, label]) => (
          <text key={label} x={x(share)} y={y(0) + 20} text-anchor="middle">
            {label}
          </text>
        ))}
        <text x={x(0.5)} y={HEIGHT - 4} text-anchor="middle">
          {chart.x.title}
        </text>
        {chart.curves.map(
          ({ name, medians, is_continuous }, index) =>
            is_continuous && <path key={name} class={`median series-${index % COLORS}`} d={line(medians).join("")} />,
        )}
      </svg>
      {chart.runs.map((run) => {
        const label = `${nameOf(run)}: ${run.value}, ${run.verdict ?? "done"}`;
        return (
          <button
            key={nameOf(run)}
            type="button"
            class={`point series-${run.curve % COLORS} is-${run.verdict ?? "done"} ${run.is_lower_bound ? "is-bound" : ""}`}
            style={`left:${x(run.x)}px;top:${y(run.y)}px`}
            title={label}
            aria-label={label}
            aria-pressed={nameOf(run) === opened}
            onClick={() => onOpen(run)}
          />
        );
      })}
    </div>
  );
}
