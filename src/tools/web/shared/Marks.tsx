// The rows of faults, steps, failures and split brains on the timeline.
// A fault can be dragged if the page can edit it.
import { useState } from "preact/hooks";
import type { FaultChange } from "../generated/types";
import { followDrag } from "./drag";
import { clamp, shortClock, timeRange } from "./format";
import { barLabel } from "./label";
import { lengthOf, type Period, placed, stepOf } from "./period";
import type { Mark } from "./picture";
import { Track } from "./Track";

const TITLES = { fault: "faults", step: "steps", failure: "failed checks", "split-brain": "split brain" };
const FAULT_ROWS = 3;
/** The width in pixels of the ends of a fault's bar, at which a drag changes its length. */
const HANDLE = 8;

/** The means by which the timeline changes faults. */
export interface FaultEditor {
  /** The label of the selected fault. */
  selected?: string;
  /** Returns whether `mark` can be dragged. If not, tells the user why. */
  mayDrag(mark: Mark): boolean;
  /** `hasHitEnd` is set if the fault was held back by the end of the run. */
  change(mark: Mark, change: FaultChange, hasHitEnd?: boolean): Promise<void>;
}

interface Props {
  marks: Mark[];
  period: Period;
  /** The width of the time axis in pixels. */
  width: number;
  /** The end of the run. */
  end: number;
  editor?: FaultEditor;
  onChoose(mark: Mark): void;
}

/** The part of a bar that the pointer holds. */
type Grip = "start" | "middle" | "end";

export function Marks(props: Props) {
  const { marks, period } = props;
  const visible = marks.filter((mark) => mark.until >= period.from && mark.at <= period.until);
  const faultRows = Array.from({ length: FAULT_ROWS }, () => ({ free: 0, marks: [] as Mark[] }));
  // If no row is free, only the start of the fault is marked.
  const crowded = new Set<Mark>();
  for (const mark of visible.filter((mark) => mark.kind === "fault")) {
    const row = faultRows.find((row) => row.free <= mark.at);
    if (row) row.free = mark.until;
    else crowded.add(mark);
    (row ?? faultRows.at(-1))?.marks.push(mark);
  }
  const rows = [
    ...faultRows.map((row) => row.marks),
    ...["split-brain", "step", "failure"].map((kind) => visible.filter((mark) => mark.kind === kind)),
  ];
  return rows.map(
    (row, index) =>
      row[0] && (
        <Track key={index} title={TITLES[row[0].kind]}>
          {row.map((mark, index) => (
            <Marker key={`${index} ${mark.at} ${mark.until}`} mark={mark} isCrowded={crowded.has(mark)} {...props} />
          ))}
        </Track>
      ),
  );
}

function Marker({ mark, isCrowded, period, width, end, editor, onChoose }: Props & { mark: Mark; isCrowded: boolean }) {
  const [preview, setPreview] = useState<{ at: number; until: number }>();
  const { at, until } = preview ?? { at: mark.at, until: isCrowded ? mark.at : mark.until };
  const isEditable = editor && mark.kind === "fault";

  const onPointerDown = (event: PointerEvent & { currentTarget: HTMLElement }) => {
    if (!isEditable) return;
    // The timeline would move too.
    event.stopPropagation();
    const bar = event.currentTarget.getBoundingClientRect();
    const timePerPixel = lengthOf(period) / width;
    let grip: Grip = "middle";
    if (bar.width > 3 * HANDLE && event.clientX < bar.left + HANDLE && mark.at >= period.from) grip = "start";
    if (bar.width > 3 * HANDLE && event.clientX > bar.right - HANDLE && mark.until <= period.until) grip = "end";
    let isAllowed: boolean | undefined;
    let latest = { at: mark.at, until: mark.until, hasHitEnd: false };
    followDrag(event, {
      onMove(dx) {
        isAllowed ??= editor.mayDrag(mark);
        if (!isAllowed) return;
        latest = dragged(mark, grip, dx * timePerPixel, stepOf(period), end);
        setPreview(latest);
      },
      async onEnd(isCanceled) {
        const { at, until, hasHitEnd } = latest;
        if (!isCanceled && (at !== mark.at || until !== mark.until || hasHitEnd))
          await editor.change(mark, grip === "middle" ? { move: { at } } : { resize: { at, until } }, hasHitEnd);
        setPreview(undefined);
      },
    });
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (isEditable && ["Delete", "Backspace"].includes(event.key)) editor.change(mark, { delete: {} });
  };
  const pixels = ((Math.min(until, period.until) - Math.max(at, period.from)) / lengthOf(period)) * width;
  return (
    <button
      type="button"
      class={`mark is-${mark.kind} ${isEditable ? "editable" : ""} ${at < period.from ? "cut-left" : ""} ${until > period.until ? "cut-right" : ""}`}
      style={placed(period, at, until)}
      title={`${shortClock(at)} ${mark.title}`}
      aria-pressed={isEditable ? editor.selected === mark.fault : undefined}
      onClick={() => onChoose(mark)}
      onPointerDown={onPointerDown}
      onKeyDown={onKeyDown}
    >
      {preview ? timeRange(at, until, end) : pixels > 3 * HANDLE && barLabel(`↯ ${mark.title}`, pixels)}
    </button>
  );
}

/** Returns the times of `mark` after its `grip` has been moved by about `shift`, to a multiple of `step`. */
function dragged({ at, until }: Mark, grip: Grip, shift: number, step: number, end: number) {
  const snapped = (time: number) => Math.round((time + shift) / step) * step;
  if (grip === "start") return { at: clamp(snapped(at), 0, until - step), until, hasHitEnd: false };
  if (grip === "end") return { at, until: clamp(snapped(until), at + step, end), hasHitEnd: snapped(until) > end };
  // A fault that lasts to the end of the run keeps doing so.
  const isOpen = until === end;
  const latest = end - Math.max(isOpen ? 0 : until - at, step);
  const start = clamp(snapped(at), 0, latest);
  return { at: start, until: isOpen ? end : start + until - at, hasHitEnd: snapped(at) > latest };
}
