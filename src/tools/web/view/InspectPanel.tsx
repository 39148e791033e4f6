// The selected part of the map with its faults, actions and tables, or the history of a name, or the messages of either.
import { signal, useSignal } from "@preact/signals";
import { useMemo } from "preact/hooks";
import { clock, grouped, plural, SECOND } from "../shared/format";
import { titleOf } from "../shared/nodeState";
import { describeState, faultsOf, isActive, lanesOf, type Mark, sizeOf, stateAt } from "../shared/picture";
import type { OfferedAction, Requests, Source, Table } from "./api";
import { entryOf, FaultControls } from "./Faults";
import { HistoryPanel } from "./HistoryPanel";
import { MessagesPanel } from "./MessagesPanel";
import { Registry } from "./Registry";
import type { ShownRun } from "./scenario";
import { act, historyName, select, selection, settledTime, showsMessages, time } from "./state";
import { assign, Disclosure, Field, Link, List, Name, Notes, Pending, store, useAnswer } from "./widgets";

const DURATIONS = [
  ["", "until the end of the run"],
  ["10", "10 seconds"],
  ["60", "1 minute"],
  ["600", "10 minutes"],
  ["3600", "1 hour"],
];
/** The number of faults of one node that are listed, the nearest in time first. */
const FAULTS_MAX = 5;
/** The duration of new faults in seconds, or an empty string for the rest of the run. */
const lasts = signal("");

export function InspectPanel({ run }: { run: ShownRun }) {
  const Content = showsMessages.value ? MessagesPanel : selection.value ? SelectedPart : HistoryPanel;
  return (
    <>
      <p class="switch">
        <button type="button" aria-pressed={!showsMessages.value} onClick={assign(showsMessages, false)}>
          State
        </button>
        <button type="button" aria-pressed={showsMessages.value} onClick={assign(showsMessages, true)}>
          Messages
        </button>
        {Content === SelectedPart && <Link onClick={() => select()}>Follow a name instead</Link>}
      </p>
      {Content === HistoryPanel && !historyName.value && (
        <p class="card">
          Click anything on the map to inspect it or break it. Or enter a name, to follow it through every server and
          cache.
        </p>
      )}
      <Content run={run} />
    </>
  );
}

function SelectedPart({ run }: { run: ShownRun }) {
  if (!selection.value) return null;
  const [{ node, members, lane, target }, { picture, source }] = [selection.value, run];
  const own = node.kind === "group" ? lanesOf(picture, node)[0] : lane;
  const state = own && stateAt(picture, own, time.value);
  const title = node.kind === "hosts" ? target.name : titleOf(node);
  const inflows = picture.layouts[0]?.arrows.filter(([, to]) => picture.nodes[to] === node) ?? [];
  const partners = [...new Set(inflows.map(([from]) => picture.nodes[from]?.name))];
  const distance = ({ at, until }: Mark) => Math.max(at - time.value, time.value - until, 0);
  const faults = faultsOf(picture, node).sort((a, b) => distance(a) - distance(b));
  const active = faults.filter((mark) => isActive(picture, mark, time.value));
  const isOfCluster = ["cluster", "disk", "group"].includes(node.kind);
  return (
    <div key={title}>
      <h2>{title}</h2>
      <p class="soft">
        {[
          ...node.details,
          node.site !== null && `in site ${picture.nodes[node.site]?.name}`,
          state && describeState(state),
          node.joins.length && `connected to ${node.joins.map((index) => picture.nodes[index]?.name).join(", ")}`,
          partners.length && `replicates from ${partners.join(", ")}`,
          sizeOf(target.hosts) > 1 && `actions affect all ${plural(sizeOf(target.hosts), "host")}`,
        ]
          .filter(Boolean)
          .join(" · ")}
        {lane && members.length > 1 && (
          <>
            {" "}
            · one of <Link onClick={() => select(node)}>{node.name}</Link>
          </>
        )}
      </p>
      {faults.slice(0, FAULTS_MAX).map((mark) => (
        <FaultControls key={`${mark.fault} ${mark.at}`} picture={picture} mark={mark} />
      ))}
      <Actions source={source} target={target} title={title} end={picture.end} active={active} />
      {isOfCluster && run.registry_keys.length > 0 && (
        <>
          <h3>Checkpointed registry keys</h3>
          <List items={run.registry_keys} row={(key) => [<Name name={key} />]} />
          <p class="soft">To edit a value, click the node that owns its group (◆).</p>
        </>
      )}
      {lane ? <Tables source={source} host={lane.name} /> : members.length > 0 && <Members run={run} />}
    </div>
  );
}

type ActionsProps = Requests["actions"][0] & {
  title: string;
  /** The end of the run. */
  end: number;
  /** The faults that act on the target now, and so are not offered again. */
  active: Mark[];
};

function Actions({ source, target, title, end, active }: ActionsProps) {
  const { answer: all, error } = useAnswer("actions", { source, target });
  if (!all) return <Pending error={error} />;
  // The keys of an inline table may or may not be quoted.
  const unquoted = (keys = "") => keys.replaceAll('"', "");
  const answer = all.filter(({ keys }) => !active.some((mark) => unquoted(entryOf(mark)?.keys) === unquoted(keys)));
  if (!answer.length) return null;
  // A fault that would outlast the run needs no duration.
  const seconds = time.value + Number(lasts.value) * SECOND < end ? Number(lasts.value) : 0;
  const button = ({ label, kind, keys }: OfferedAction) => (
    <button
      key={label}
      type="button"
      title={keys}
      onClick={() =>
        act(`${title}: ${label}`, {
          kind,
          keys,
          at: time.value,
          lasts: (kind === "fault" && seconds) || undefined,
        })
      }
    >
      {label}
    </button>
  );
  const partitions = answer.filter((action) => action.keys.startsWith("partition"));
  const collapsed = partitions.length > 3 ? partitions : [];
  return (
    <fieldset>
      <legend>Act at {clock(time.value)}</legend>
      {answer.some((action) => action.kind === "fault") && (
        <label>
          A fault lasts{" "}
          <select value={lasts.value} onChange={store(lasts)}>
            {DURATIONS.map(([value, text]) => (
              <option key={value} value={value}>
                {text}
              </option>
            ))}
          </select>
        </label>
      )}
      <div class="tools">{answer.filter((action) => !collapsed.includes(action)).map(button)}</div>
      {collapsed.length > 0 && (
        <Disclosure summary="Partition">
          <div class="tools">{collapsed.map(button)}</div>
        </Disclosure>
      )}
    </fieldset>
  );
}

/** Lists the hosts of a box, those in the rarest state first. */
function Members({ run: { picture } }: { run: ShownRun }) {
  const [filter, at, { node, members = [] } = {}] = [useSignal(""), time.value, selection.value];
  const sorted = useMemo(() => {
    const states = [...Map.groupBy(members, (member) => stateAt(picture, member, at))].sort(
      (a, b) => a[1].length - b[1].length,
    );
    return states.flatMap(([state, all]) => all.map(({ name }) => ({ name, state })));
  }, [picture, members, at]);
  return (
    <>
      <h3>Hosts</h3>
      <input type="search" aria-label="Find a host" placeholder="Find a host" onInput={store(filter)} />
      <List
        items={sorted.filter((member) => member.name.toLowerCase().includes(filter.value.toLowerCase()))}
        limit={15}
        row={({ name, state }) => [<Link onClick={() => select(node, name)}>{name}</Link>, describeState(state)]}
      />
    </>
  );
}

function Tables({ source, host }: { source: Source; host: string }) {
  const filter = useSignal("");
  const { answer, error, isPending } = useAnswer("tables", {
    source,
    host,
    at: settledTime.value,
    filter: filter.value,
  });
  if (!answer) return <Pending error={error} />;
  const table = ({ title, columns, rows, count }: Table) => (
    <section key={title} class="state">
      <h4>
        {title}
        {count !== 1 && ` (${grouped(count)})`}
      </h4>
      <List
        items={rows}
        limit={6}
        columns={columns}
        row={(row) => row.map((cell, n) => (["name", "key"].includes(columns[n] ?? "") ? <Name name={cell} /> : cell))}
      />
      <Notes
        lines={[
          count > rows.length && `Only the first ${rows.length} rows can be listed. The filter searches all of them.`,
        ]}
      />
    </section>
  );
  return (
    <div aria-busy={isPending || answer.at !== time.value}>
      {answer.registry && <Registry host={host} table={answer.registry} />}
      <h3>Tables at {clock(answer.at)}</h3>
      <Field
        aria-label="Filter the rows"
        placeholder="Filter the rows"
        size={20}
        value={filter.value}
        onCommit={(text) => {
          filter.value = text;
        }}
      />
      {answer.tables.map(table)}
    </div>
  );
}
