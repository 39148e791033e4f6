// The selected part of the map: the actions on it and, for a host, its tables at the current moment.
import { signal, useSignal } from "@preact/signals";
import { useMemo } from "preact/hooks";
import { clock, grouped, plural, SECOND } from "../shared/format";
import { boxOf, describeState, lanesOf, sizeOf, stateAt } from "../shared/picture";
import type { OfferedAction, Requests, Source, Table } from "./api";
import { Registry } from "./Registry";
import type { ShownRun } from "./scenario";
import { act, select, selection, settledTime, time } from "./state";
import { Disclosure, Field, Link, List, Name, Notes, Pending, store, useAnswer } from "./widgets";

const DURATIONS = [
  ["", "until the end of the run"],
  ["10", "10 seconds"],
  ["60", "1 minute"],
  ["600", "10 minutes"],
  ["3600", "1 hour"],
];
/** The duration of new faults in seconds, or an empty string for the rest of the run. */
const lasts = signal("");

export function InspectPanel({ run }: { run: ShownRun }) {
  if (!selection.value) return <p class="card">Click a host, link, subnet, disk or group on the map.</p>;
  const [{ node, members, lane, target }, { picture, source }] = [selection.value, run];
  const own = node.kind === "group" ? lanesOf(picture, node)[0] : lane;
  const state = own && stateAt(picture, own, time.value);
  const title = node.kind === "hosts" ? target.name : `${node.kind} ${node.name}`;
  const partners = picture.flows
    .filter(([, to]) => to === lane?.host)
    .map(([from]) => picture.nodes[boxOf(picture, from)]?.name);
  const isOfCluster = ["cluster", "disk", "group"].includes(node.kind);
  return (
    <div key={title}>
      <h2>{title}</h2>
      <p class="soft">
        {[
          node.detail,
          state && describeState(state),
          node.joins.length && `connected to ${node.joins.map((it) => picture.nodes[it]?.name).join(", ")}`,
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
      <Actions source={source} target={target} title={title} end={picture.end} />
      {isOfCluster && run.registry_keys.length > 0 && (
        <>
          <h3>Checkpointed registry keys</h3>
          <List items={run.registry_keys} row={(it) => [<Name name={it} />]} />
          <p class="soft">To edit a value, click the node that owns its group (◆).</p>
        </>
      )}
      {lane ? <Tables source={source} host={lane.name} /> : members.length > 0 && <Members run={run} />}
    </div>
  );
}

function Actions({ source, target, title, end }: Requests["actions"][0] & { title: string; end: number }) {
  const { answer, error } = useAnswer("actions", { source, target });
  if (!answer) return <Pending error={error} />;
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
  const partitions = answer.filter((it) => it.keys.startsWith("partition"));
  const collapsed = partitions.length > 3 ? partitions : [];
  return (
    <fieldset>
      <legend>Act at {clock(time.value)}</legend>
      {answer.some((it) => it.kind === "fault") && (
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
      <div class="tools">{answer.filter((it) => !collapsed.includes(it)).map(button)}</div>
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
    const states = [...Map.groupBy(members, (it) => stateAt(picture, it, at))].sort(
      (a, b) => a[1].length - b[1].length,
    );
    return states.flatMap(([state, all]) => all.map(({ name }) => ({ name, state })));
  }, [picture, members, at]);
  return (
    <>
      <h3>Hosts</h3>
      <input type="search" aria-label="Find a host" placeholder="Find a host" onInput={store(filter)} />
      <List
        items={sorted.filter((it) => it.name.toLowerCase().includes(filter.value.toLowerCase()))}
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
        row={(row) => row.map((it, n) => (["name", "key"].includes(columns[n] ?? "") ? <Name name={it} /> : it))}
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
