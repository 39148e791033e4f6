// Draws the map, the lanes and the message diagram of report.html, which share one moment of the run.
// Every link with a `data-at` attribute, in seconds, leads to its moment.
import { computed, signal } from "@preact/signals";
import { render } from "preact";
import type { PackedMessages, Picture } from "../generated/types";
import { Diagram } from "../shared/Diagram";
import { clock, SECOND, shortClock } from "../shared/format";
import { Lanes } from "../shared/Lanes";
import { parties, type Row, sentence, unpack } from "../shared/messages";
import { NetworkMap } from "../shared/NetworkMap";
import { including, type Period } from "../shared/period";
import { firstSplitBrain } from "../shared/picture";

const byId = (id: string) => document.getElementById(id) as HTMLElement;
const [picture, packed]: [Picture, PackedMessages] = JSON.parse(byId("data").textContent);
const all = unpack(packed);
const marks = picture.marks.toSorted((a, b) => a.at - b.at);
const { opening } = picture;
const firstFailure = marks.find((mark) => mark.kind === "failure" && mark.at === opening.at);

// The messages of a large run are recorded only around faults, steps and the first failure.
const time = signal((firstFailure ?? opening.cause)?.at ?? 0);
const period = signal<Period>({ from: opening.from, until: opening.until });
time.subscribe((at) => showPeriod(including(period.peek(), at, picture.end)));
const clicked = signal<Row>();
const following = signal<Row>();
const filter = signal("");
const showsRoutine = signal(false);

const rows = computed(() => {
  const word = filter.value.trim().toLowerCase();
  const involves = (row: Row) =>
    parties(row).some((host) => [host.name, host.entry].some((text) => text.toLowerCase() === word));
  const fits = word && all.some(involves) ? involves : (row: Row) => sentence(row).toLowerCase().includes(word);
  const isHidden = (row: Row) => !showsRoutine.value && row.label && row.kind === "routine" && !row.lost.length;
  return all.filter((row) => !row.host || (!isHidden(row) && fits(row)));
});

/** The row that was clicked, or else the row or the gap at the current time. */
const chosen = computed(() => {
  if (clicked.value && (following.value || rows.value.includes(clicked.value))) return clicked.value;
  const [last, next] = [
    rows.value.findLast((row) => row.at < time.value),
    rows.value.find((row) => row.at >= time.value),
  ];
  return last?.kind === "gap" && next?.at !== time.value ? last : (next ?? last);
});

function seek(at: number) {
  time.value = at;
  clicked.value = following.value = undefined;
}

function showPeriod(next: Period) {
  period.value = next;
}

function choose(row: Row) {
  time.value = row.at;
  clicked.value = row;
}

function follow(row?: Row) {
  following.value = row;
}

function setFilter(text: string) {
  filter.value = text;
  follow();
}

function showDiagram({ name } = { name: "" }) {
  setFilter(name);
  location.hash = "messages";
  byId("diagram").scrollIntoView();
  document.querySelector<HTMLElement>(".scroller")?.focus({ preventScroll: true });
}

const Network = () => (
  <>
    <p class="soft">
      The state at {clock(time.value)}. The slider below changes the time. Click a host to see its messages. Ctrl and
      the wheel zoom the map and the timeline.
    </p>
    <NetworkMap
      picture={picture}
      at={time.value}
      isEmbedded
      onSelect={(node) => node.kind === "hosts" && showDiagram(node)}
    />
  </>
);

const Timeline = () => (
  <>
    <Lanes
      picture={picture}
      at={time.value}
      period={period.value}
      isEmbedded
      onPeriod={showPeriod}
      onSeek={seek}
      onSelect={showDiagram}
    />
    <p class="soft">
      In a large network, this report records the states of servers, of hosts that a fault hit, and of the first few
      hosts of each group. <code>winstorm view</code> shows the others too.
    </p>
  </>
);

const Messages = () => (
  <>
    <p class="soft">
      Time runs downward, each host is a vertical line, and a cross marks a dropped message. Click a row to see its
      details. Keys: ↑ and ↓ select a row, Enter follows a request with its retries and responses, Escape shows all, +
      and − zoom.
    </p>
    <p class="tools">
      <label>
        Go to{" "}
        <select
          value={marks.findLast((mark) => mark.at <= time.value)?.at ?? 0}
          onChange={(event) => seek(Number(event.currentTarget.value))}
        >
          <option value={0}>start of the run</option>
          {marks.map((mark, n) => (
            <option key={n} value={mark.at}>
              {shortClock(mark.at)} {mark.title}
            </option>
          ))}
        </select>
      </label>
      <label>
        Filter{" "}
        <input
          type="search"
          size={18}
          placeholder="host, name or word"
          value={filter.value}
          onInput={(event) => setFilter(event.currentTarget.value)}
        />
      </label>
      <label>
        <input
          type="checkbox"
          onChange={(event) => {
            showsRoutine.value = event.currentTarget.checked;
          }}
        />{" "}
        Show heartbeats and acknowledgments
      </label>
    </p>
    <Diagram
      rows={rows.value}
      unfiltered={all}
      chosen={chosen.value}
      following={following.value}
      onChoose={choose}
      onFollow={follow}
    />
  </>
);

render(<Network />, byId("map"));
render(<Timeline />, byId("lanes"));
render(<Messages />, byId("diagram"));

const lost = all.filter((row) => row.lost.length && row.kind !== "routine");
for (const link of document.querySelectorAll<HTMLElement>("a[data-at]")) {
  const [from, until] = [Math.ceil(Number(link.dataset.at) * SECOND - 1e-4), Number(link.dataset.until) * SECOND];
  link.onclick = (event) => {
    event.preventDefault();
    showDiagram();
    seek(from);
  };
  // A fault also links to the first dropped request of the hosts that it hit, preferably a lookup.
  const victims: number[] = JSON.parse(link.dataset.hosts ?? "[]");
  const during = lost.filter(
    (row) =>
      row.at >= from &&
      row.at <= until &&
      (!victims.length || parties(row).some((host) => victims.includes(host.index))),
  );
  const first = during.find((row) => row.label === "query") ?? during[0];
  const cell = link.closest("tr")?.lastChild;
  if (!first || !cell) continue;
  const onClick = () => {
    showDiagram();
    choose(first);
    follow(first);
  };
  render(
    <button type="button" class="link follow" onClick={onClick}>
      follow a dropped message ({first.label})
    </button>,
    cell.appendChild(document.createElement("div")),
  );
}

// A split brain matters more than any headline figure, so it goes above them.
const splitBrain = firstSplitBrain(picture);
if (splitBrain) {
  const textContent = `From ${clock(splitBrain.at)} to ${clock(splitBrain.until)}, ${splitBrain.title}`;
  document
    .querySelector("h1")
    ?.after(Object.assign(document.createElement("p"), { className: "split-brain", textContent }));
}
