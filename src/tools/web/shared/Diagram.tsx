// The message sequence diagram. Only the visible rows are drawn, so it can have any size.
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { clamp, clock, duration, grouped } from "./format";
import { delivery, followed, type Host, parties, type Row, sentence } from "./messages";
import { useSize } from "./size";

/** The row height at each zoom level, in pixels. Only the first has room for text. */
const HEIGHTS = [44, 14, 6, 2, 0.5, 0.125] as const;
/** The maximum height of the scrolled element. Browsers cannot lay out much taller ones. */
const SHEET_MAX = 8e6;
/** With more hosts than this, the hosts of one scenario entry share a line. */
const COLUMNS_MAX = 10;

interface Props {
  rows: Row[];
  /** The rows among which a request is followed. */
  unfiltered: Row[];
  chosen?: Row;
  /** A row of the request to which the diagram is restricted. */
  following?: Row;
  onChoose(row: Row): void;
  onFollow(row?: Row): void;
}

export function Diagram({ rows: filtered, unfiltered, chosen, following, onChoose, onFollow }: Props) {
  const request = useMemo(() => following && followed(unfiltered, following), [unfiltered, following]);
  const rows = chosen && request?.includes(chosen) ? request : filtered;
  const { titles, xOf } = useMemo(() => columnsOf(rows), [rows]);
  const { ref, width, height: visible } = useSize();
  const [zoom, setZoom] = useState(0);
  const [scrolled, setScrolled] = useState(0);
  const [height, index] = [HEIGHTS[zoom] ?? HEIGHTS[0], chosen ? rows.indexOf(chosen) : -1];
  // The rows move faster than the scroll bar if there are very many.
  const speed = Math.max(1, (rows.length * height - visible) / (SHEET_MAX - visible));
  useLayoutEffect(() => {
    if (!ref.current || !rows.length || !visible) return;
    const offset = index * height - ref.current.scrollTop * speed;
    if (offset < 0 || offset > visible - height)
      ref.current.scrollTop = ((index - Math.floor(visible / height / 2)) * height) / speed;
    setScrolled(ref.current.scrollTop);
  }, [ref, rows, index, height, visible, speed]);

  const choose = (row?: Row) => row && onChoose(row);
  const zoomBy = (step: number) => setZoom((level) => clamp(level + step, 0, HEIGHTS.length - 1));
  const commands: [key: string, label: string, act: () => void][] = [
    ["ArrowUp", "Earlier", () => choose(rows[index - 1])],
    ["ArrowDown", "Later", () => choose(rows[index + 1])],
    rows === request
      ? ["Escape", "Show all", () => onFollow()]
      : ["Enter", "Follow request", () => chosen?.host && onFollow(chosen)],
    ["+", "Zoom in", () => zoomBy(-1)],
    ["-", "Zoom out", () => zoomBy(1)],
  ];
  const onKeyDown = (event: KeyboardEvent) => {
    const command = commands.find(([key]) => key === event.key && !event.ctrlKey && !event.metaKey);
    if (command) event.preventDefault();
    command?.[2]();
  };
  const [top, room] = [scrolled * speed, (width * 0.4) / titles.length];
  const first = Math.floor(top / height);
  return (
    <div class="diagram">
      <div
        class={`columns ${titles.some((title) => title.length * 8 > room) ? "upright" : ""}`}
        style={`width:${width * 0.4}px`}
        aria-hidden="true"
      >
        {titles.map((title) => (
          <b key={title}>{room >= 15 && title}</b>
        ))}
      </div>
      <div
        ref={ref}
        class="scroller"
        role="listbox"
        tabIndex={0}
        aria-label="Message diagram. The arrow keys step through it."
        onKeyDown={onKeyDown}
        onScroll={(event) => setScrolled(event.currentTarget.scrollTop)}
        onClick={(event) => choose(rows[Number((event.target as Element).closest<HTMLElement>(".row")?.dataset.index)])}
      >
        <div style={`height:${clamp(rows.length * height, visible, SHEET_MAX)}px`}>
          <div class={`window ${zoom > 1 ? "far" : ""}`} style={`height:${visible}px`}>
            <div class="track lifelines" style={`background-size:${100 / titles.length}% 100%`} />
            {rows.slice(first, first + visible / height + 2).map((row, n) => {
              const pause = row.at - (rows[first + n - 1] ?? row).at;
              return (
                <div
                  key={first + n}
                  data-index={first + n}
                  class={`row is-${row.kind} ${row === chosen ? "chosen" : ""}`}
                  style={`top:${(first + n) * height - top}px;height:${height}px`}
                >
                  {row.host && <Arrows row={row} from={xOf(row.host)} xOf={xOf} />}
                  {zoom === 0 ? (
                    <p>
                      <time>
                        {clock(row.at)}
                        <small>{pause > 0 && `+${duration(pause)}`}</small>
                      </time>
                      <span>{sentence(row)}</span>
                    </p>
                  ) : (
                    (first + n) % Math.ceil(60 / height) === 0 && <time>{clock(row.at)}</time>
                  )}
                </div>
              );
            })}
          </div>
        </div>
      </div>
      <p class="tools">
        {commands.map(([key, label, act], n) => (
          <button key={n} type="button" title={`Key: ${key}`} onClick={act}>
            {label}
          </button>
        ))}
        <span class="soft">{chosen && `${grouped(index + 1)} of ${grouped(rows.length)}`}</span>
      </p>
      <p id="chosen" class="card" aria-live="polite">
        {chosen ? `${clock(chosen.at)} ${sentence(chosen)}. ${delivery(chosen)}` : "No message matches the filter."}
      </p>
    </div>
  );
}

/** Returns the titles of the vertical lines, and the position of each host's line in percent. */
function columnsOf(rows: Row[]) {
  const hosts = [...new Set(rows.flatMap(parties))].sort((a, b) => a.index - b.index);
  const entries = Map.groupBy(hosts, (host) => host.entry);
  const titleOf = ({ name, entry }: Host) => (hosts.length > COLUMNS_MAX && entries.get(entry)?.[2] ? entry : name);
  const titles = [...new Set(hosts.map(titleOf))];
  return { titles, xOf: (host: Host) => ((titles.indexOf(titleOf(host)) + 0.5) * 100) / titles.length };
}

/** Draws a dot on the host's line and, for a message, an arrow to each receiver. A ring marks a broadcast. */
function Arrows({ row, from, xOf }: { row: Row; from: number; xOf(host: Host): number }) {
  const end = (host = row.to) => (host ? xOf(host) : from);
  const ends = new Map(row.taken.map((receipt) => [end(receipt.host), ""]));
  for (const { host } of row.lost) ends.set(end(host), "lost");
  if (row.to && !ends.size) ends.set(end(), "open");
  return (
    <div class="track">
      <i class="dot" style={`left:${from}%`} />
      {row.label && !row.to && <i class="broadcast" style={`left:${from}%`} />}
      {[...ends].map(([to, style]) => (
        <i
          key={to}
          class={`arrow ${style} ${to < from ? "left" : ""}`}
          style={`left:${Math.min(from, to)}%;width:${to === from ? "8px" : `${Math.abs(to - from)}%`}`}
        />
      ))}
    </div>
  );
}
