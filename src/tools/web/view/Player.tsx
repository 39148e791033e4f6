// The playback controls, and the packets that move across the map.
import { Fragment } from "preact";
import { clock, duration, parseClock, SECOND } from "../shared/format";
import { center, polyline, route } from "../shared/geometry";
import { delivery, type Host, type Row, sentence } from "../shared/messages";
import { boxOf, type Picture } from "../shared/picture";
import type { MapLayout } from "./api";
import { FaultControls } from "./Faults";
import { eventsPerFrame, FRAME, goTo, protocol, skipped, step } from "./playback";
import { showError } from "./scenario";
import {
  currentRows,
  filterName,
  isPlaying,
  seek,
  select,
  selectedFault,
  selection,
  showMessages,
  time,
} from "./state";
import { assign, Field } from "./widgets";

/** The maximum number of messages that are drawn at once. */
const PACKETS_MAX = 12;

export function stepOnce(direction: -1 | 1) {
  isPlaying.value = false;
  step(direction).catch(showError);
}

export function Player({ picture }: { picture: Picture }) {
  const [row, target] = [currentRows.value.at(-1), selection.value?.target];
  // Of a fault that repeats, the controls show the latest occurrence so far.
  const occurrences = picture.marks.filter((mark) => mark.fault === selectedFault.value);
  const fault = occurrences.findLast((mark) => mark.at <= time.value) ?? occurrences[0];
  const filters: [string | undefined, () => void][] = [
    [target?.hosts.length ? target.name : "", () => select()],
    [filterName.value, assign(filterName, "")],
    [protocol.value, assign(protocol, "")],
  ];
  const enterTime = (text: string) => {
    const at = parseClock(text);
    if (at === undefined || at > picture.end) showError(new Error(`enter a time from 00:00 to ${clock(picture.end)}`));
    else seek(at);
  };
  const caption = row ? `${sentence(row)}. ${row.lost.length ? delivery(row) : ""}` : "";
  return (
    <div class="player">
      <div class="tools">
        <button type="button" aria-label="Previous event" title="Previous event (key: ,)" onClick={() => stepOnce(-1)}>
          ◂ Back
        </button>
        <button type="button" class="play" title="Key: p" onClick={assign(isPlaying, !isPlaying.value)}>
          {isPlaying.value ? "Pause playback" : "Play"}
        </button>
        <button type="button" aria-label="Next event" title="Next event (key: .)" onClick={() => stepOnce(1)}>
          Next ▸
        </button>
        <Field aria-label="Time" size={12} value={clock(time.value)} onCommit={enterTime} />
        <select
          aria-label="Speed"
          value={eventsPerFrame.value}
          onChange={(event) => {
            eventsPerFrame.value = Number(event.currentTarget.value);
          }}
        >
          {[1, 5, 25, 200].map((speed) => (
            <option key={speed} value={speed}>
              {speed}×
            </option>
          ))}
        </select>
        {filters.map(
          ([name, clear], n) =>
            name && (
              <button
                key={n}
                type="button"
                class="filter"
                title="Remove this filter from playback and messages"
                onClick={clear}
              >
                only {name} ✕
              </button>
            ),
        )}
        <p class="caption" title={caption} aria-live="polite">
          {row && skipped.value >= SECOND && <mark>» skipped {duration(skipped.value)} of idle time</mark>} {caption}
        </p>
      </div>
      {fault && <FaultControls picture={picture} mark={fault} />}
    </div>
  );
}

export function Packets({ picture, layout }: { picture: Picture; layout: MapLayout }) {
  const { places, width, height } = layout;
  const shownBox = (host?: Host) => [boxOf(picture, host?.index ?? -1)].filter((box) => places[box]);
  const open = (row: Row) => {
    seek(row.at);
    goTo([row]);
    showMessages();
  };
  return currentRows.value
    .filter((row) => row.label)
    .slice(-PACKETS_MAX)
    .map((row) => {
      const [from = -1] = shownBox(row.host);
      const start = places[from];
      if (!start) return null;
      const receivers = [row.to, ...[...row.taken, ...row.lost].map(({ host }) => host)];
      const ends = new Set(receivers.flatMap(shownBox));
      ends.delete(from);
      const paths = [...ends].map((to) => polyline(route(picture, layout, from, to).map(center)));
      // A message that reaches no other box only leaves its own.
      const [main = `${polyline([center(start)])}h60`] = paths;
      const isLost = row.lost.length > 0 && !row.taken.length;
      return (
        <Fragment key={`${row.at} ${row.order}`}>
          <svg width={width} height={height} aria-hidden="true">
            <path class={`trail ${isLost ? "lost" : ""}`} d={main + paths.slice(1).join("")} />
          </svg>
          <button
            type="button"
            class={`packet ${isLost ? "lost" : ""}`}
            style={`offset-path:path("${main}");animation-duration:${FRAME * 0.8}ms`}
            title={sentence(row)}
            onClick={() => open(row)}
          >
            {isLost && "✕ "}
            {row.label}
          </button>
        </Fragment>
      );
    });
}
