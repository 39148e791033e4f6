// Zooms the lanes and draws the message diagram of a run's page. Only visible rows are drawn, so the diagram can have
// any size. `messages.rs` writes the data. Every element with `data-at` or `data-host` links to the diagram.
"use strict";
const byId = (id) => document.getElementById(id);
const data = JSON.parse(byId("data").textContent);

/** The row height at each zoom level, and the smallest height at which a row has text, in pixels. */
const HEIGHTS = [0.125, 0.5, 2, 6, 14, 44];
const TEXT_FROM = 44;
/** The maximum height of the scrolled element. Browsers cannot lay out much taller ones. */
const SHEET_MAX = 8e6;
/** With more hosts than this, the hosts of one scenario entry share a line. */
const COLUMNS_MAX = 10;
/** The longest gap between two rows of a followed request, in seconds. */
const PAUSE_MAX = 20;

let micros = 0;
const rows = data.rows.map(([step, host, kind, says, about, label, transaction, to, taken, lost]) => {
  micros += step;
  const row = { at: micros / 1e6, host, kind, says: data.texts[says], about, transaction, to };
  return Object.assign(row, { label: data.texts[label], taken: taken ?? [], lost: lost ?? [] });
});

// ---- Text

const nameOf = (host) => data.hosts[host]?.[0] ?? "";

function clock(seconds) {
  const time = new Date(Math.floor(seconds * 1000 + 1e-6)).toISOString().slice(11, 23);
  return seconds < 86400 ? time : `${Math.floor(seconds / 86400)}d ${time}`;
}

function length(seconds) {
  const [size, unit] = seconds >= 120 ? [60, "min"] : seconds >= 1 ? [1, "s"] : [0.001, "ms"];
  return `${+(seconds / size).toPrecision(3)} ${unit}`;
}

function someOf(hosts) {
  const more = hosts.length > 4 ? ` and ${hosts.length - 4} more` : "";
  return hosts.slice(0, 4).map(nameOf).join(", ") + more;
}

function parties(row) {
  const all = [row.host, row.to, ...row.taken.map((it) => it[0]), ...row.lost.map((it) => it[1])];
  return all.filter((host) => host >= 0);
}

function sentence(row) {
  if (row.label) return `${nameOf(row.host)} sends ${nameOf(row.to) || "out"} ${row.says}`;
  const who = { fault: "Fault:", heal: "Fault:", step: "Operator:" }[row.kind] ?? nameOf(row.host);
  return `${who} ${row.says}`;
}

function fate(row) {
  const missed = row.lost.map((it) => it[1]).filter((host) => host >= 0);
  const takers = someOf(row.taken.map((it) => it[0]));
  const lost = missed.length ? `It does not reach ${someOf(missed)}` : "It is dropped";
  const parts = [
    takers && `It reaches ${takers} after ${length(row.taken[0][1] / 1e6)}.`,
    row.lost.length && `${lost}: ${data.texts[row.lost[0][0]]}.`,
  ];
  return parts.filter(Boolean).join(" ") || (row.label ? "No host processes it in the period shown." : "");
}

function element(tag, className, style, text) {
  const made = Object.assign(document.createElement(tag), { className, textContent: text ?? "" });
  made.style.cssText = style;
  return made;
}

// ---- The diagram

const diagram = byId("diagram");
/** The rows shown, the index of the selected row, the zoom level, and the position of each host's line in percent. */
const view = { rows, chosen: 0, zoom: HEIGHTS.length - 1, x: new Map() };

function filtered() {
  const word = byId("only").value.trim().toLowerCase();
  const host = Object.keys(data.hosts).find((host) => nameOf(host).toLowerCase() === word);
  const fits = (row) => (host ? parties(row).includes(+host) : sentence(row).toLowerCase().includes(word));
  const withRoutine = byId("routine").checked;
  const isDull = (row) => !withRoutine && row.label && row.kind === "routine" && !row.lost.length;
  return rows.filter((row) => row.host < 0 || (!isDull(row) && (!word || fits(row))));
}

/** Returns the rows of a request: its transaction, and the client's other activity on the same subject meanwhile. */
function followed(row) {
  const isSame = (other) => row.transaction && other.transaction === row.transaction;
  const asker = (rows.find((other) => isSame(other) && other.at >= row.at - PAUSE_MAX) ?? row).host;
  const isAbout = (other) => other.about === row.about && parties(other).includes(asker);
  const belongs = (other) => isSame(other) || ((row.about || !row.transaction) && isAbout(other));
  const place = rows.indexOf(row);
  const [first, last] = [-1, 1].map((way) => {
    let edge = place;
    for (let i = place; rows[i] && Math.abs(rows[i].at - rows[edge].at) <= PAUSE_MAX; i += way) {
      if (belongs(rows[i])) edge = i;
    }
    return edge;
  });
  const isAside = (other) => other.host < 0 || (other.host === asker && !other.label && !other.about);
  return rows.slice(first, last + 1).filter((other) => belongs(other) || isAside(other));
}

function layOutColumns() {
  const hosts = [...new Set(view.rows.flatMap(parties))].sort((a, b) => a - b);
  const sizes = new Map();
  hosts.forEach((host) => sizes.set(data.hosts[host][1], (sizes.get(data.hosts[host][1]) ?? 0) + 1));
  const isFolded = (entry) => hosts.length > COLUMNS_MAX && sizes.get(entry) > 2;
  const titleOf = (host) => (isFolded(data.hosts[host][1]) ? data.texts[data.hosts[host][1]] : nameOf(host));
  const titles = [...new Set(hosts.map(titleOf))];
  view.x = new Map(hosts.map((host) => [host, ((titles.indexOf(titleOf(host)) + 0.5) * 100) / titles.length]));
  const room = byId("lifelines").clientWidth / titles.length;
  byId("columns").replaceChildren(...titles.map((title) => element("b", "", "", room < 15 ? "" : title)));
  byId("columns").className = titles.some((title) => title.length * 8 > room) ? "upright" : "";
  byId("columns").style.width = `${byId("lifelines").clientWidth}px`;
  diagram.style.setProperty("--column", `${100 / titles.length}%`);
}

/** Returns the arrows of a message, or the dot that marks a local event. */
function shapes(row) {
  const from = view.x.get(row.host);
  const ends = new Map(row.taken.map(([host]) => [view.x.get(host), "arrow"]));
  row.lost.forEach(([, host]) => ends.set(view.x.get(host < 0 ? row.to : host), "arrow lost"));
  if (row.label && !ends.size) ends.set(view.x.get(row.to), "arrow open");
  const arrows = [...ends].map(([to = from, kind]) => {
    const width = to === from ? "18px" : `${Math.abs(to - from)}%`;
    return element("i", `${kind} ${to < from ? "left" : "right"}`, `left:${Math.min(from, to)}%;width:${width}`);
  });
  return row.host < 0 ? [] : [element("i", "dot", `left:${from}%`), ...arrows];
}

/** Returns how many pixels the rows move per pixel scrolled: 1, unless there are very many rows. */
function gear() {
  const [all, sight] = [view.rows.length * HEIGHTS[view.zoom], diagram.clientHeight];
  return all > SHEET_MAX ? (all - sight) / (SHEET_MAX - sight) : 1;
}

function draw() {
  const height = HEIGHTS[view.zoom];
  const top = diagram.scrollTop * gear();
  const first = Math.floor(top / height);
  const inSight = view.rows.slice(first, first + diagram.clientHeight / height + 2).map((row, n) => {
    const place = first + n;
    const kind = `row is-${row.kind}${place === view.chosen ? " chosen" : ""}`;
    const made = element("div", kind, `top:${place * height - top}px;height:${height}px`);
    made.appendChild(element("div", "track", "")).append(...shapes(row));
    made.onclick = () => choose(place);
    if (height >= TEXT_FROM) {
      const pause = row.at - (view.rows[place - 1]?.at ?? row.at);
      const text = element("p", "", "");
      text.append(element("time", "", "", clock(row.at)), element("small", "", "", pause ? `+${length(pause)}` : ""));
      text.append(element("span", "", "", sentence(row)));
      made.append(text);
    } else if (place % Math.ceil(60 / height) === 0) {
      made.append(element("time", "", "", clock(row.at)));
    }
    return made;
  });
  byId("rows").className = height < 14 ? "far" : "";
  byId("rows").replaceChildren(...inSight);
}

/** Selects a row, and scrolls it to the fraction `part` of the height, or just into view. */
function choose(place, part) {
  view.chosen = Math.max(0, Math.min(place, view.rows.length - 1));
  const [row, height] = [view.rows[view.chosen], HEIGHTS[view.zoom]];
  byId("sheet").style.height = `${Math.min(view.rows.length * height, SHEET_MAX)}px`;
  const [top, room] = [view.chosen * height, diagram.clientHeight - height];
  const nearest = Math.min(top, Math.max(diagram.scrollTop * gear(), top - room));
  diagram.scrollTop = (part === undefined ? nearest : top - Math.floor((room * part) / height) * height) / gear();
  byId("chosen").textContent = row ? `${clock(row.at)} ${sentence(row)}. ${fate(row)}` : "No message matches the filter.";
  byId("count").textContent = row ? `${view.chosen + 1} of ${view.rows.length}` : "";
  lanes.style.setProperty("--chosen", `${((row?.at ?? 0) * 100) / data.end}%`);
  byId("follow").disabled = !(row?.host >= 0);
  draw();
}

/** Shows the given rows, and selects a row or a time. A time that was not recorded selects the gap. */
function show(shown, target = view.rows[view.chosen] ?? { at: 0 }, part = 0.2) {
  view.rows = shown;
  layOutColumns();
  const next = shown.findLastIndex((row) => row.at < target.at - 1e-6) + 1;
  const inGap = shown[next - 1]?.kind === "gap" && !(shown[next]?.at <= target.at);
  choose(shown.includes(target) ? shown.indexOf(target) : next - inGap, part);
}

function zoom(by) {
  view.zoom = Math.max(0, Math.min(view.zoom + by, HEIGHTS.length - 1));
  choose(view.chosen, 0.5);
}

const actions = {
  earlier: () => choose(view.chosen - 1),
  later: () => choose(view.chosen + 1),
  follow: () => byId("follow").disabled || show(followed(view.rows[view.chosen])),
  all: () => ((byId("only").value = ""), show(filtered())),
  "rows-in": () => zoom(1),
  "rows-out": () => zoom(-1),
  "lanes-in": () => zoomLanes(lanesZoom * 3),
  "lanes-out": () => zoomLanes(lanesZoom / 3),
  "in-lanes": () => (zoomLanes(Math.max(lanesZoom, 9), view.rows[view.chosen]?.at), lanes.focus()),
};
const keys = {
  ArrowUp: actions.earlier,
  ArrowDown: actions.later,
  Enter: actions.follow,
  Escape: actions.all,
  "+": actions["rows-in"],
  "-": actions["rows-out"],
};

// ---- The lanes

const lanes = byId("lanes");
const TICKS = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 10800, 21600, 43200];
let lanesZoom = 1;

function drawAxis() {
  const perSecond = byId("axis").clientWidth / data.end;
  const least = (data.end > 86400 ? 100 : 76) / perSecond;
  const step = TICKS.find((tick) => tick >= least) ?? Math.ceil(least / 86400) * 86400;
  const last = Math.min(data.end - least * 0.8, (lanes.scrollLeft + lanes.clientWidth) / perSecond);
  const ticks = [];
  for (let at = Math.ceil(lanes.scrollLeft / perSecond / step) * step; at <= last; at += step) {
    ticks.push(element("time", "", `left:${at * perSecond}px`, clock(at).slice(0, step < 60 ? -4 : -7)));
  }
  byId("axis").replaceChildren(...ticks);
}

/** Zooms around the time `at`. The default is the middle of the view, or the selected row for the first zoom. */
function zoomLanes(factor, at) {
  const half = (lanes.clientWidth - byId("axis").previousSibling.offsetWidth) / 2;
  const middle = ((lanes.scrollLeft + half) / byId("axis").clientWidth) * data.end;
  at ??= lanesZoom === 1 ? (view.rows[view.chosen]?.at ?? middle) : middle;
  lanesZoom = Math.max(1, Math.min(factor, SHEET_MAX / lanes.clientWidth));
  lanes.firstChild.style.width = `${lanesZoom * 100}%`;
  lanes.scrollLeft = (at / data.end) * byId("axis").clientWidth - half;
  drawAxis();
}

// ---- Links

/** Links each fault to the first dropped request of the hosts that it hit, preferring a lookup. */
function linkLostRequests() {
  const lost = rows.filter((row) => row.lost.length && row.kind !== "routine");
  for (const link of document.querySelectorAll("[data-until]")) {
    const victims = link.dataset.hit.split(/[ ,]+/);
    const isTheirs = (row) => !link.dataset.hit || parties(row).some((host) => victims.includes(nameOf(host)));
    const during = lost.filter((row) => row.at >= +link.dataset.at && row.at <= +link.dataset.until && isTheirs(row));
    const first = during.find((row) => row.label === "query") ?? during[0];
    if (!first) continue;
    const follow = Object.assign(element("a", "follow", "", `follow a dropped message (${first.label})`), { href: "#messages" });
    follow.onclick = () => show(followed(first), first);
    link.closest("tr").lastChild.append(" ", follow);
  }
}

function goTo(at, host, part) {
  byId("only").value = nameOf(host);
  show(filtered(), at === undefined ? undefined : { at: +at }, part);
}

document.addEventListener("click", (event) => {
  const [timed, host] = ["[data-at]", "[data-host]"].map((selector) => event.target.closest(selector));
  if (timed || host) goTo(timed?.dataset.at, host?.dataset.host, 0.5);
  if (timed || host || event.target.closest(".follow")) {
    event.preventDefault();
    location.hash = "messages";
    byId("moment").scrollIntoView();
    diagram.focus({ preventScroll: true });
  }
});
diagram.onkeydown = (event) => {
  if (!keys[event.key] || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  keys[event.key]();
};
Object.entries(actions).forEach(([id, act]) => (byId(id).onclick = act));
byId("only").oninput = byId("routine").onchange = () => show(filtered());
byId("moment").onchange = () => goTo(byId("moment").value);
[diagram.onscroll, lanes.onscroll] = [draw, drawAxis];
window.onresize = () => (show(view.rows), drawAxis());

const marks = [...lanes.querySelectorAll("a[data-at]")].sort((a, b) => a.dataset.at - b.dataset.at);
byId("moment").append(new Option("start of the run", 0), ...marks.map((mark) => new Option(mark.title, mark.dataset.at)));
const opening = ["broken", "hit", "step"].map((kind) => marks.find((mark) => mark.className === kind)).find(Boolean);
byId("moment").selectedIndex = marks.indexOf(opening) + 1;
goTo(byId("moment").value, undefined, opening?.className === "broken" ? 0.9 : 0.2);
linkLostRequests();
drawAxis();
