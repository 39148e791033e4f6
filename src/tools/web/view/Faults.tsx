// Moves, ends and deletes faults. Each change is an edit of the scenario's text, which can be undone.
import { computed } from "@preact/signals";
import { clock, exactClock, parseClock, timeRange } from "../shared/format";
import type { FaultEditor } from "../shared/Marks";
import { framing } from "../shared/period";
import { isActive, type Mark, type Picture } from "../shared/picture";
import { ask, type FaultChange } from "./api";
import { showLine } from "./EditPanel";
import { nextRun, notice, rewrite, run, showError, version } from "./scenario";
import { selectedFault, show, showPeriod, time } from "./state";
import { Field, Link } from "./widgets";

/** Returns the scenario's entry of which `mark` is an occurrence. */
export const entryOf = (mark: Mark) => run.value?.faults.find((entry) => entry.label === mark.fault);

export const faultEditor = computed<FaultEditor>(() => ({
  selected: selectedFault.value,
  mayDrag(mark) {
    const reason = entryOf(mark)?.why_fixed;
    if (reason) notice.value = { text: `This fault cannot be dragged, because ${reason}. Change it in the text.` };
    return !reason;
  },
  change: changeFault,
}));

/** Edits the fault of `mark`, and resolves when the new run is shown or the edit has failed. */
async function changeFault(mark: Mark, change: FaultChange, hasHitEnd = false) {
  const [label, end] = [mark.fault ?? "", run.value?.picture.end ?? 0];
  let summary = `Delete "${label}"`;
  if ("move" in change) summary = `Move "${label}" to ${exactClock(change.move.at)}`;
  if ("resize" in change) summary = `Let "${label}" last ${timeRange(change.resize.at, change.resize.until, end)}`;
  try {
    // Labels without a name of their own are numbered, so they may mean another fault in a newer text.
    if (version.value?.text !== run.value?.source.text) throw new Error("the timeline does not show the latest text");
    await rewrite(summary, (source) => ask("change_fault", { source, label, change }));
    if ("delete" in change) {
      selectedFault.value = undefined;
      // The bar that has the focus is about to disappear.
      if (document.activeElement?.closest(".lanes")) document.querySelector<HTMLElement>("[type=range]")?.focus();
    }
    if (hasHitEnd) notice.value = { text: `The run ends at ${exactClock(end)}, so the fault cannot last beyond that.` };
    await nextRun();
  } catch (error) {
    showError(error as Error);
  }
}

/** The times of one fault, and the commands that change it. */
export function FaultControls({ picture, mark }: { picture: Picture; mark: Mark }) {
  const entry = entryOf(mark);
  if (!entry) return null;
  const apply = (change: FaultChange) => changeFault(mark, change).then(() => notice.value || show("Result"));
  // A typed time may be far from those on the timeline.
  const enter = async (change: FaultChange) => {
    const moved = "move" in change ? { at: change.move.at, until: change.move.at + mark.until - mark.at } : undefined;
    const times = "resize" in change ? change.resize : moved;
    const isOpen = moved && mark.until === picture.end;
    await changeFault(mark, change, !!times && times.until > picture.end && !isOpen);
    if (times && times.at < picture.end)
      showPeriod(framing({ at: times.at, until: Math.min(times.until, picture.end) }, picture.end));
  };
  const isRepeated = picture.marks.some((other) => other !== mark && other.fault === mark.fault);
  const timeField = (label: string, value: number, change: (at: number) => FaultChange) => (
    <Field
      aria-label={label}
      size={Math.max(exactClock(value).length, 6)}
      value={exactClock(value)}
      onCommit={(text) => {
        const at = parseClock(text);
        if (at === undefined) showError(new Error(`enter a time from 00:00 to ${exactClock(picture.end)}`));
        else enter(change(at));
      }}
    />
  );
  const hasEnd = !entry.why_fixed && !entry.is_instantaneous;
  const { line } = entry;
  return (
    <div class="tools fault">
      <b class="fail">↯ {mark.title}</b>
      {entry.why_fixed ? (
        <span class="soft">
          {timeRange(mark.at, mark.until, picture.end)}; cannot be moved or ended here, because {entry.why_fixed}
        </span>
      ) : (
        <span>
          {hasEnd ? "from " : "at "}
          {timeField("Start of the fault", mark.at, (at) => ({ move: { at } }))}
          {hasEnd && (
            <> to {timeField("End of the fault", mark.until, (until) => ({ resize: { at: mark.at, until } }))}</>
          )}
        </span>
      )}
      {hasEnd && isActive(picture, mark, time.value) && time.value > mark.at && (
        <button
          type="button"
          title={`Repair it at ${clock(time.value)}`}
          onClick={() => apply({ resize: { at: mark.at, until: time.value } })}
        >
          End now
        </button>
      )}
      {entry.is_deletable && (
        <button type="button" onClick={() => apply({ delete: {} })}>
          {isRepeated ? "Delete all occurrences" : "Delete"}
        </button>
      )}
      {line !== null && <Link onClick={() => showLine(line)}>line {line}</Link>}
    </div>
  );
}
