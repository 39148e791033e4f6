// The time slider, above the markers, the lead chart and the lanes of hosts and resources.
import type { ComponentChildren } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { clamp, clock, DAY, duration, grouped, MINUTE, SECOND, shortClock } from "./format";
import { type ChartPanel, describeState, type Lane, type Mark, type Picture, UNKNOWN } from "./picture";
import { useSize } from "./size";

/** The intervals of ticks and of the slider's steps, in seconds. */
const ROUND = [0.001, 0.01, 0.1, 1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 10800, 21600, 43200];
const FAULT_ROWS = 3;
const CHART_BARS = 144;

const roundUp = (length: number) =>
  (ROUND.find((it) => it * SECOND >= length) ?? Math.ceil(length / DAY) * 86400) * SECOND;

interface Props {
  picture: Picture;
  at: number;
  /** A lane to show first. */
  selected?: Lane;
  /** Called with `isFinal` false while the user is still dragging. */
  onSeek(at: number, isFinal: boolean): void;
  onSelect(lane: Lane): void;
}

/** The visible part of the run. */
interface Period {
  from: number;
  length: number;
}

function placed({ from, length }: Period, start: number, end: number) {
  const percent = (at: number) => clamp((at - from) / length, 0, 1) * 100;
  return `left:${percent(start)}%;width:${percent(end) - percent(start)}%`;
}

export function Lanes({ picture, at, selected, onSeek, onSelect }: Props) {
  const { ref: axis, width } = useSize();
  const [zoom, setZoom] = useState(1);
  const [length, shown] = [picture.end / zoom, useRef<Period>({ from: 0, length: 0 })];
  const step = roundUp(length / 500);
  if (shown.current.length !== length || at < shown.current.from || at > shown.current.from + length) {
    shown.current = { from: Math.ceil(clamp(at - length / 2, 0, picture.end - length) / step) * step, length };
  }
  const period = shown.current;
  const rows = useMemo(
    () => (
      <>
        <Marks marks={picture.marks} period={period} onSeek={onSeek} />
        {picture.chart.panels.map((it) => (
          <Chart key={it.title} panel={it} bar={picture.chart.bar} period={period} />
        ))}
        {[...(selected ? [selected] : []), ...picture.lanes.filter((it) => it.listed && it !== selected)].map(
          (lane) => (
            <Track
              key={`${lane.host} ${lane.name}`}
              title={lane.name}
              label={
                lane.host !== null && (
                  <button type="button" class="link" tabIndex={-1} onClick={() => onSelect(lane)}>
                    {lane.name}
                  </button>
                )
              }
            >
              <Bars picture={picture} lane={lane} period={period} />
            </Track>
          ),
        )}
      </>
    ),
    [picture, period, selected, onSeek, onSelect],
  );

  const drag = (event: PointerEvent & { currentTarget: HTMLElement }) => {
    const [target, area] = [event.target as Element, event.currentTarget];
    if (event.type === "pointerdown" && target.closest(".lane > div") && !target.closest("button"))
      area.setPointerCapture(event.pointerId);
    if (!area.hasPointerCapture(event.pointerId) || !axis.current) return;
    const offset = ((event.clientX - axis.current.getBoundingClientRect().left) / width) * length;
    onSeek(period.from + Math.floor(clamp(Math.round(offset / step) * step, 0, length)), event.type === "pointerup");
  };
  const labelLength = ((picture.end > DAY ? 90 : 62) / (width || 1)) * length;
  const tick = Math.max(roundUp(labelLength), SECOND);
  const ticks = [];
  for (
    let time = Math.ceil(period.from / tick) * tick;
    time <= period.from + length - labelLength * 0.8;
    time += tick
  ) {
    ticks.push(
      <time style={`left:${((time - period.from) / length) * 100}%`}>
        {clock(time).slice(0, tick < MINUTE ? -4 : -7)}
      </time>,
    );
  }
  return (
    <div class="lanes">
      <div class="lane axis">
        <b>
          <button type="button" aria-label="Zoom out in time" disabled={zoom === 1} onClick={() => setZoom(zoom / 4)}>
            −
          </button>
          {" zoom "}
          <button
            type="button"
            aria-label="Zoom in in time"
            disabled={length < 8 * SECOND}
            onClick={() => setZoom(zoom * 4)}
          >
            +
          </button>
        </b>
        <div ref={axis}>
          {ticks}
          <input
            type="range"
            aria-label="Simulated time"
            aria-valuetext={clock(at)}
            min={period.from}
            max={period.from + length}
            step={step}
            value={at}
            onInput={(event) => onSeek(event.currentTarget.valueAsNumber, false)}
            onPointerUp={(event) => onSeek(event.currentTarget.valueAsNumber, true)}
            onChange={(event) => onSeek(event.currentTarget.valueAsNumber, true)}
          />
        </div>
      </div>
      <div class="tracks" onPointerDown={drag} onPointerMove={drag} onPointerUp={drag}>
        {rows}
        <div class="cursor">
          <div style={placed(period, at, at)} />
        </div>
      </div>
      {picture.omissions.map((it) => (
        <p key={it} class="soft">
          {it}
        </p>
      ))}
    </div>
  );
}

function Track({ title, label, children }: { title: string; label?: ComponentChildren; children: ComponentChildren }) {
  return (
    <div class="lane">
      <b title={title}>{label || title}</b>
      <div>{children}</div>
    </div>
  );
}

function Marks({ marks, period, onSeek }: { marks: Mark[]; period: Period; onSeek: Props["onSeek"] }) {
  const visible = marks.filter((it) => it.until >= period.from && it.at <= period.from + period.length);
  const faults = Array.from({ length: FAULT_ROWS }, () => ({ free: 0, marks: [] as Mark[] }));
  for (const mark of visible.filter((it) => it.kind === "fault")) {
    const row = faults.find((it) => it.free <= mark.at);
    if (row) row.free = mark.until;
    // If no row is free, only the start of the fault is marked.
    (row ?? faults.at(-1))?.marks.push(row ? mark : { ...mark, until: mark.at });
  }
  const rows = [
    ...faults.map((it) => it.marks),
    ...["step", "failure"].map((kind) => visible.filter((it) => it.kind === kind)),
  ];
  return rows.map(
    (row, n) =>
      row[0] && (
        <Track key={n} title={`${row[0].kind}s`}>
          {row.map(({ kind, at, until, title }, n) => (
            <button
              key={n}
              type="button"
              class={`mark is-${kind}`}
              style={placed(period, at, until)}
              title={`${shortClock(at)} ${title}`}
              onClick={() => onSeek(at, true)}
            >
              {until - at > period.length / 20 && `↯ ${title}`}
            </button>
          ))}
        </Track>
      ),
  );
}

function Bars({ picture, lane, period }: { picture: Picture; lane: Lane; period: Period }) {
  const grain = period.length / 400;
  let lastThin = -Infinity;
  return lane.times.map((from, n) => {
    const [until, state] = [lane.times[n + 1] ?? picture.end, picture.states[lane.states[n] ?? -1] ?? UNKNOWN];
    const visible = Math.min(until, period.from + period.length) - Math.max(from, period.from);
    // Of several bars within a pixel or two, only the first is drawn.
    if (visible < 0 || (visible < grain && from < lastThin + grain)) return null;
    if (visible < grain) lastThin = from;
    return (
      <i
        key={n}
        class={`${state[0] ?? ""} ${visible < grain ? "thin" : ""}`}
        style={placed(period, from, until)}
        title={`${clock(from)} ${state[1]}`}
      >
        {visible > 10 * grain && describeState(state)}
      </i>
    );
  });
}

function Chart({ panel, bar, period }: { panel: ChartPanel; bar: number; period: Period }) {
  const merged = Math.ceil(period.length / bar / CHART_BARS);
  const [start, count] = [period.from / (bar * merged), period.length / (bar * merged)];
  const columns = Array.from({ length: Math.ceil(count) + 1 }, (_, n) => ({ x: Math.floor(start) + n, sum: 0 }));
  const layers = panel.layers.map(([name, style, values]) => {
    const path = columns.map((column) => {
      const own = values.slice(column.x * merged, (column.x + 1) * merged);
      const value = panel.is_count ? own.reduce((a, b) => a + b, 0) : Math.max(0, ...own);
      column.sum += value;
      return value ? `M${column.x} ${-column.sum}h1v${value}h-1z` : "";
    });
    return <path key={name} class={style} d={path.join("")} />;
  });
  const top = Math.max(...columns.map((it) => it.sum));
  const scale = `0 to ${grouped(top)}${panel.is_count ? ` per ${duration(bar * merged)}` : ""}`;
  return (
    <Track
      title={panel.title}
      label={
        <>
          {panel.title}
          <small>{scale}</small>
        </>
      }
    >
      <small>
        {panel.layers.map(([name, style]) => (
          <span key={name}>
            <u class={style} />
            {name}
          </span>
        ))}
      </small>
      <svg
        role="img"
        aria-label={`${panel.title}, ${scale}`}
        viewBox={`${start} ${-top} ${count} ${top || 1}`}
        preserveAspectRatio="none"
      >
        {layers}
      </svg>
    </Track>
  );
}
