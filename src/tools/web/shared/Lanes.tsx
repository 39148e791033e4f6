// The timeline: the time slider, above the markers, the lanes of hosts and resources, and the lead chart.
// The wheel zooms it, a drag moves it, and a click chooses a moment.
import { useMemo } from "preact/hooks";
import { followDrag, wheelZoom } from "./drag";
import { clamp, clock, DAY, duration, grouped, MINUTE, SECOND } from "./format";
import { barLabel } from "./label";
import { type FaultEditor, Marks } from "./Marks";
import { framing, lengthOf, PERIOD_MIN, type Period, placed, roundUp, stepOf, within, zoomed } from "./period";
import {
  type ChartPanel,
  changeAt,
  describeState,
  type Lane,
  type Mark,
  type Picture,
  stateAt,
  UNKNOWN,
} from "./picture";
import { useSize } from "./size";
import { Track } from "./Track";

const CHART_BARS = 144;
/** The number of lanes of damaged hosts and resources that are shown above the charts. */
const LEADING_LANES = 4;

interface Props {
  picture: Picture;
  at: number;
  period: Period;
  /** A lane to show first. */
  selected?: Lane;
  editor?: FaultEditor;
  /** Whether the timeline is part of a longer page, which the wheel scrolls unless Ctrl is held. */
  isEmbedded?: boolean;
  /** Called with `isFinal` false while the user is still dragging. */
  onSeek(at: number, isFinal: boolean): void;
  onPeriod(period: Period): void;
  onSelect(lane: Lane): void;
  onSelectMark?(mark: Mark): void;
}

export function Lanes(props: Props) {
  const { picture, at, period, selected, editor, isEmbedded, onSeek, onPeriod, onSelect, onSelectMark } = props;
  const { ref: axis, width } = useSize();
  const [{ end }, length, step] = [picture, lengthOf(period), stepOf(period)];
  const { leading, others } = useMemo(() => orderLanes(picture, selected), [picture, selected]);
  const rows = useMemo(() => {
    const chooseMark = (mark: Mark) => {
      onSeek(mark.at, true);
      onPeriod(framing(mark, end));
      onSelectMark?.(mark);
    };
    const track = (lane: Lane) => (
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
        <Bars picture={picture} lane={lane} period={period} width={width} />
      </Track>
    );
    return (
      <>
        <Marks marks={picture.marks} period={period} width={width} end={end} editor={editor} onChoose={chooseMark} />
        {leading.map(track)}
        {picture.chart.panels.map((panel) => (
          <Chart key={panel.title} panel={panel} bar={picture.chart.bar} period={period} />
        ))}
        {others.map(track)}
      </>
    );
  }, [picture, period, width, leading, others, editor, onSeek, onPeriod, onSelect, onSelectMark]);

  const timeAt = (event: MouseEvent) =>
    period.from + ((event.clientX - (axis.current?.getBoundingClientRect().left ?? 0)) / width) * length;
  const isOnAxis = (event: Event) => (event.target as Element).closest(".lane > div");
  const pan = (pixels: number) => onPeriod(within(period.from - (pixels / width) * length, length, end));
  const zoom = (factor: number, pivot = clamp(at, period.from, period.until)) =>
    onPeriod(zoomed(period, factor, pivot, end));
  const onPointerDown = (event: PointerEvent) => {
    if (!isOnAxis(event)) return;
    const isOnMark = (event.target as Element).closest("button");
    const onTap = () => isOnMark || onSeek(clamp(Math.round(timeAt(event) / step) * step, 0, end), true);
    followDrag(event, { onMove: pan, onTap });
  };
  // Over the labels, the wheel scrolls through the lanes as usual.
  const onWheel = (event: WheelEvent) => {
    if (!isOnAxis(event) || (isEmbedded && !event.ctrlKey)) return;
    event.preventDefault();
    if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) pan(-(event.deltaX || event.deltaY));
    else zoom(wheelZoom(event), timeAt(event));
  };
  // The keys are those of Perfetto.
  const keys: Record<string, () => void> = {
    w: () => zoom(2),
    s: () => zoom(1 / 2),
    a: () => pan(width / 4),
    d: () => pan(-width / 4),
    "0": () => onPeriod({ from: 0, until: end }),
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (!event.ctrlKey && !event.metaKey && !event.altKey) keys[event.key]?.();
  };
  return (
    <div class="lanes" role="application" aria-label="Timeline" onWheel={onWheel} onKeyDown={onKeyDown}>
      <div class="lane axis">
        <b>
          <button type="button" aria-label="Zoom out in time" title="Key: s" disabled={length >= end} onClick={keys.s}>
            −
          </button>
          <button
            type="button"
            aria-label="Zoom in in time"
            title="Key: w"
            disabled={length <= PERIOD_MIN}
            onClick={keys.w}
          >
            +
          </button>
          <button type="button" title="Key: 0" disabled={length >= end} onClick={keys["0"]}>
            Whole run
          </button>
        </b>
        <div ref={axis}>
          <Ticks period={period} width={width} hasDays={end > DAY} />
          <input
            type="range"
            aria-label="Simulated time"
            aria-valuetext={clock(at)}
            min={Math.ceil(period.from / step) * step}
            max={period.until}
            step={step}
            value={at}
            onInput={(event) => onSeek(event.currentTarget.valueAsNumber, false)}
            onPointerUp={(event) => onSeek(event.currentTarget.valueAsNumber, true)}
            onChange={(event) => onSeek(event.currentTarget.valueAsNumber, true)}
          />
        </div>
      </div>
      <div class="tracks" onPointerDown={onPointerDown}>
        {rows}
        <div class="cursor">{period.from <= at && at <= period.until && <div style={placed(period, at, at)} />}</div>
      </div>
      {picture.omissions.map((sentence) => (
        <p key={sentence} class="soft">
          {sentence}
        </p>
      ))}
    </div>
  );
}

/** Divides the lanes into the selected one and a few that show the damage at the opening, and the other listed ones. */
function orderLanes(picture: Picture, selected?: Lane) {
  const { at, cause } = picture.opening;
  const kindsOfDamage = ["off", "troubled", "failed-over"];
  const onMap = picture.lanes.filter(
    (lane) => lane.host !== null || picture.nodes.some((node) => node.lane === lane.name),
  );
  const damaged = onMap.filter((lane) => {
    const [tone] = stateAt(picture, lane, at);
    const isNew = !cause || tone !== stateAt(picture, lane, cause.at - 1)[0];
    return isNew && kindsOfDamage.includes(tone ?? "") && (cause || tone !== "off");
  });
  // Each kind of damage gets a lane before any kind gets a second one.
  const byState = [...Map.groupBy(damaged, (lane) => stateAt(picture, lane, at)).values()];
  const inTurn = byState.flatMap((lanes) => lanes.slice(0, 2).map((lane, turn) => ({ lane, turn })));
  const chosen = inTurn.sort((a, b) => a.turn - b.turn).slice(0, LEADING_LANES);
  const examples = damaged.filter((lane) => chosen.some((choice) => choice.lane === lane));
  const leading = [...new Set([...(selected ? [selected] : []), ...examples])];
  return { leading, others: picture.lanes.filter((lane) => lane.listed && !leading.includes(lane)) };
}

function Ticks({ period, width, hasDays }: { period: Period; width: number; hasDays: boolean }) {
  const length = lengthOf(period);
  const labelPixels = (hasDays ? 90 : 62) + (length < 20 * SECOND ? 30 : 0);
  const labelLength = (labelPixels / (width || 1)) * length;
  const tick = roundUp(labelLength);
  const ticks = [];
  for (let time = Math.ceil(period.from / tick) * tick; time <= period.until - labelLength * 0.8; time += tick) {
    const text = tick < SECOND ? clock(time) : clock(time).slice(0, tick < MINUTE ? -4 : -7);
    ticks.push(<time style={`left:${((time - period.from) / length) * 100}%`}>{text}</time>);
  }
  return <>{ticks}</>;
}

function Bars({ picture, lane, period, width }: { picture: Picture; lane: Lane; period: Period; width: number }) {
  const grain = lengthOf(period) / 400;
  const bars = [];
  let lastThin = -Infinity;
  const last = changeAt(lane, period.until);
  for (let index = Math.max(changeAt(lane, period.from), 0); index <= last; index++) {
    const [from, until] = [lane.times[index] ?? 0, lane.times[index + 1] ?? picture.end];
    const state = picture.states[lane.states[index] ?? -1] ?? UNKNOWN;
    const visible = Math.min(until, period.until) - Math.max(from, period.from);
    // Of several bars within a pixel or two, only the first is drawn.
    if (visible < grain && from < lastThin + grain) continue;
    if (visible < grain) lastThin = from;
    bars.push(
      <i
        key={index}
        class={`${state[0] ?? ""} ${visible < grain ? "thin" : ""}`}
        style={placed(period, from, until)}
        title={`${clock(from)} ${describeState(state)}`}
      >
        {visible > 10 * grain && barLabel(describeState(state), (visible / lengthOf(period)) * width)}
      </i>,
    );
  }
  return <>{bars}</>;
}

function Chart({ panel, bar, period }: { panel: ChartPanel; bar: number; period: Period }) {
  const merged = Math.ceil(lengthOf(period) / bar / CHART_BARS);
  const [start, count] = [period.from / (bar * merged), lengthOf(period) / (bar * merged)];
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
  const top = Math.max(...columns.map((column) => column.sum));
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
