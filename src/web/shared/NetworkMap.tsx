// The network map, with the state of every part at one moment.
import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import { clamp, grouped, plural } from "./format";
import {
  cable,
  isCarrier,
  isRow,
  joined,
  type Layout,
  layOut,
  layOutPartners,
  type Place,
  partners,
  type Rect,
} from "./layout";
import {
  clausesOf,
  isActive,
  type Lane,
  lanesOf,
  type MapNode,
  type Picture,
  type State,
  sizeOf,
  stateAt,
  symbolOf,
  TONES,
  UNKNOWN,
} from "./picture";
import { useSize } from "./size";

/** The number of lines below the name in a box. */
const LINES = 3;
/** The share of the window's height to which a large map can be reduced. */
const WINDOW_SHARE = 0.52;
const SCALE_MIN = 0.45;

interface Props {
  picture: Picture;
  at: number;
  selected?: MapNode;
  onSelect(node: MapNode): void;
  overlay?(layout: Layout): ComponentChildren;
}

/** A line in a box, with the tone of its background. */
type Line = [style: string | null, text: string];

const position = ({ x, y, width, height }: Rect) => `left:${x}px;top:${y}px;width:${width}px;height:${height}px`;

export function NetworkMap({ picture, at, selected, onSelect, overlay }: Props) {
  const { ref, width } = useSize();
  const [mode, setMode] = useState("Network");
  const hasGraph = useMemo(() => new Set(partners(picture).flat()).size > 2, [picture]);
  const [network, showsGraph] = [
    useMemo(() => layOut(picture, width), [picture, width]),
    hasGraph && mode === "Replication",
  ];
  const layout = useMemo(
    () => (showsGraph ? layOutPartners(picture, width) : network),
    [picture, width, network, showsGraph],
  );
  const fitting = clamp((innerHeight * WINDOW_SHARE) / network.height, SCALE_MIN, 1);
  const modes = [...(fitting < 0.85 ? ["Fit to window"] : []), ...(hasGraph ? ["Replication"] : [])];
  const lanes = useMemo(
    () => new Map(picture.nodes.map((it) => [it, isRow(it) ? [] : lanesOf(picture, it)])),
    [picture],
  );
  const edges = useMemo(() => <Edges layout={layout} selected={selected} />, [layout, selected]);
  const groups = picture.nodes
    .filter((it) => it.kind === "group")
    .map((node) => {
      const lane = lanes.get(node)?.[0];
      return { name: node.name, owner: lane && stateAt(picture, lane, at)[1].match(/(?:^|, )on (.+)$/)?.[1] };
    });
  const button = (place: Place) => {
    const { node } = place;
    const faults = node.faults.flatMap((it) => picture.marks[it] ?? []).filter((it) => isActive(picture, it, at));
    const owned = groups.filter((it) => node.kind === "hosts" && it.owner === node.name).map((it) => it.name);
    const [tone, lines] = describe(picture, node, lanes.get(node) ?? [], at, owned);
    const title = node.kind === "hosts" ? node.name : `${node.kind} ${node.name}`;
    const label = [
      ...new Set([
        title,
        node.detail,
        ...lines.map((it) => it[1]).filter((it) => !node.detail.includes(it)),
        ...faults.map((it) => it.title),
      ]),
    ].filter(Boolean);
    return (
      <button
        key={`${node.parent} ${title}`}
        type="button"
        class={`node is-${node.kind} ${tone ?? ""} ${faults.length ? "faulty" : ""}`}
        style={isRow(node) ? `left:${place.x}px;top:${place.y}px;max-width:${place.width}px` : position(place)}
        title={label.join("\n")}
        aria-label={label.join("; ")}
        aria-pressed={node === selected}
        onClick={() => onSelect(node)}
      >
        <b>
          {faults.length > 0 && "↯ "}
          {isCarrier(node) || node.kind === "subnet" ? node.name : title}
        </b>
        {fit(lines).map(([style, text]) => (
          <span key={text} class={style ?? ""}>
            {text}
          </span>
        ))}
      </button>
    );
  };
  return (
    <div ref={ref} class="map">
      {modes.length > 0 && (
        <p class="modes">
          {["Network", ...modes].map((it) => (
            <button
              key={it}
              type="button"
              aria-pressed={it === (modes.includes(mode) ? mode : "Network")}
              onClick={() => setMode(it)}
            >
              {it}
            </button>
          ))}
        </p>
      )}
      <div style={`width:${layout.width}px;height:${layout.height}px;zoom:${mode === "Fit to window" ? fitting : 1}`}>
        {layout.places
          .filter((it) => it.width && isRow(it.node))
          .map((it) => (
            <div key={it.y} class={`band is-${it.node.kind}`} style={position(it)} />
          ))}
        {edges}
        {layout.adapters.map((it) => (
          <div key={position(it)} class="adapter" style={position(it)}>
            also {it.node.name}
          </div>
        ))}
        {layout.places
          .filter((it) => it.width)
          .sort((a, b) => a.y - b.y || a.x - b.x)
          .map(button)}
        {overlay?.(layout)}
      </div>
    </div>
  );
}

export function Legend() {
  return (
    <p class="legend">
      {Object.entries(TONES).map(([tone, words]) => (
        <span key={tone} class={tone}>
          {words.join(" ")}
        </span>
      ))}
      <span>★ master browser</span>
      <span>◆ group owner</span>
      <span>↯ fault</span>
      <span class="inconclusive">→ replication</span>
    </p>
  );
}

function Edges({ layout: { places, arrows, width, height }, selected }: { layout: Layout; selected?: MapNode }) {
  const carriers = places.filter((it) => it.width && isCarrier(it.node));
  const cables = (all: Place[]) =>
    all.flatMap((from) => joined(places, from).map((to) => cable(places, from, to))).join("");
  return (
    <svg width={width} height={height} aria-hidden="true">
      <marker id="arrowhead" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="6" markerHeight="6" orient="auto">
        <path d="M0 0L8 4L0 8Z" />
      </marker>
      <path class="cable" d={cables(carriers)} />
      <path class="cable selected" d={cables(carriers.filter((it) => it.node === selected))} />
      {arrows.map((path) => (
        <path key={path} class="flow" d={path} marker-end="url(#arrowhead)" />
      ))}
    </svg>
  );
}

/** Returns the tone of a node and the lines below its name. `owned` names the groups that a host owns. */
function describe(
  picture: Picture,
  node: MapNode,
  lanes: Lane[],
  at: number,
  owned: string[],
): [string | null, Line[]] {
  if (isRow(node) || isCarrier(node)) return [null, [["detail", node.detail || node.kind]]];
  const symbol = (state: State) => (state[1].includes("master browser") ? "★" : symbolOf(state));
  const size = sizeOf(node.hosts);
  if (size <= 1) {
    const [tone, text] = lanes[0] ? stateAt(picture, lanes[0], at) : UNKNOWN;
    // The state in the lane of a disk is that of its group.
    if (node.kind === "disk")
      return [
        null,
        [
          ["detail", node.detail],
          [null, tone ? text.replace(/.*, on /, "on ") : ""],
        ],
      ];
    const clauses = clausesOf([tone, text]).map((it, n) =>
      n && !it.includes("master browser") ? it : `${symbol([tone, it])} ${it}`,
    );
    const lines = [...clauses, ...(owned.length ? [`◆ ${owned.join(", ")}`] : [])].map((it): Line => [null, it]);
    // A server's roles and version share the remaining lines.
    const details = lines.length === 1 && node.kind === "hosts" ? node.detail.split(/, (?!.*,)/) : [node.detail];
    return [tone, lines.length < LINES ? [...details.map((it): Line => ["detail", it]), ...lines] : lines];
  }
  const rank = ([tone]: State) => (tone ? Object.keys(TONES).indexOf(tone) : Infinity);
  const counts = [...Map.groupBy(lanes, (lane) => stateAt(picture, lane, at))].sort((a, b) => rank(a[0]) - rank(b[0]));
  const lines = counts.map(([state, all]): Line => [state[0], `${symbol(state)} ${grouped(all.length)} ${state[1]}`]);
  if (lanes.length < size) lines.push([null, `? ${grouped(size - lanes.length)} not recorded`]);
  return ["folded", lines.length < LINES ? [["detail", plural(size, "host")], ...lines] : lines];
}

const fit = (lines: Line[]): Line[] =>
  lines.length <= LINES
    ? lines
    : [...lines.slice(0, LINES - 1), ["detail", `and ${lines.length - LINES + 1} more states`]];
