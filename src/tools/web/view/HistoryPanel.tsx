// One name on all servers and in all caches, or one checkpointed key on all nodes and on the quorum disk.
import { useMemo } from "preact/hooks";
import { clock } from "../shared/format";
import type { ShownRun } from "./scenario";
import { historyName, seek, selectName, time } from "./state";
import { Events, Field, Link, List, Moment, Name, Notes, Pending, useAnswer } from "./widgets";

/** The number of changes that are listed before the current time. */
const RECENT = 6;

export function HistoryPanel({ run }: { run: ShownRun }) {
  return (
    <>
      <p class="tools">
        Name{" "}
        <Field
          aria-label="Name or registry key"
          size={24}
          placeholder="files, FILES#20 or a registry key"
          value={historyName.value}
          onCommit={selectName}
        />
        {run.registry_keys.slice(0, 12).map((key) => (
          <Name key={key} name={key} />
        ))}
      </p>
      {historyName.value && <NameHistory key={historyName.value} run={run} name={historyName.value} />}
    </>
  );
}

export function NameHistory({ run, name }: { run: ShownRun; name: string }) {
  const { answer, error, isPending } = useAnswer("history", { source: run.source, name });
  const entries = useMemo(
    () => [...Map.groupBy(answer?.changes ?? [], (change) => `${change.host} ${change.place} ${change.name}`).values()],
    [answer],
  );
  if (!answer || isPending) return <Pending error={error} />;
  const { changes, cut_at } = answer;
  if (!changes.length) return <p>No host owns, stores or caches {name} in this run.</p>;
  if (cut_at !== null && time.value >= cut_at)
    return (
      <p>
        {name} has too many changes, so its history ends at <Moment at={cut_at - 1} />.
      </p>
    );
  // An entry that has left a cache is of no further interest.
  const now = entries
    .flatMap((all) => all.findLast((change) => change.at <= time.value) ?? [])
    .filter((change) => change.exists || !(change.is_cached || change.is_end_of_note));
  now.sort((a, b) => +a.is_cached - +b.is_cached || a.name.localeCompare(b.name));
  const isKey = (object: string) => run.registry_keys.includes(name) && object.toLowerCase() === name.toLowerCase();
  const ofKey = run.outcome.object_events.filter(({ about }) => about.some(isKey));
  const losses = ofKey.flatMap(({ event, is_lost_edit }) => (is_lost_edit && event.at <= time.value ? [event] : []));
  const events = [
    ...ofKey.map(({ event }) => event),
    ...changes
      .filter((change) => !change.is_end_of_note)
      .map(({ at, host, place, name, state }) => ({ at, who: host, what: `${place}: ${name} → ${state}` })),
  ].sort((a, b) => a.at - b.at);
  const next = events.findLastIndex((event) => event.at <= time.value) + 1;
  const [earlier, later] = [events.findLast((event) => event.at < time.value), events[next]];
  return (
    <section class="history">
      <h3>
        {name} at {clock(time.value)}
      </h3>
      <Notes lines={[!now.length && "No host has it at this time."]} />
      <List
        items={now}
        columns={["where", "name", "state", "since"]}
        row={(change) => [
          <>
            <b>{change.host}</b> {change.place}
          </>,
          change.name,
          change.state,
          <Moment at={change.at} />,
        ]}
      />
      {losses.length > 0 && (
        <div class="card">
          <b class="fail">Lost edits, latest first</b>
          <Events events={losses.reverse()} limit={2} />
        </div>
      )}
      {earlier && (
        <h4>
          Up to this time (<Link onClick={() => seek(earlier.at)}>go to the previous change</Link>)
        </h4>
      )}
      <Events events={events.slice(Math.max(0, next - RECENT), next)} />
      {later && (
        <h4>
          After this time (<Link onClick={() => seek(later.at)}>go to the next change</Link>)
        </h4>
      )}
      <Events events={events.slice(next)} limit={RECENT} />
    </section>
  );
}
