// The message diagram around the current moment, and the decoded fields of the chosen packet.
import { useState } from "preact/hooks";
import { Diagram } from "../shared/Diagram";
import { clock } from "../shared/format";
import { compareRows, type Host, type Row } from "../shared/messages";
import type { Source } from "./api";
import { excerpt, goTo, protocol, showsRoutine } from "./playback";
import type { ShownRun } from "./scenario";
import { act, currentRows, filterName, isPlaying, seek, settledTime } from "./state";
import { Why } from "./Why";
import { assign, Field, Link, List, Name, Pending, store, useAnswer } from "./widgets";

export function MessagesPanel({ run }: { run: ShownRun }) {
  return (
    <>
      <p class="tools">
        <select aria-label="Protocol" value={protocol.value} onChange={store(protocol)}>
          <option value="">all protocols</option>
          {run.protocols.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
        <Field
          aria-label="Only this name or kind of message"
          placeholder="name or kind"
          size={12}
          value={filterName.value}
          onCommit={(text) => {
            filterName.value = text;
          }}
        />
        <label>
          <input type="checkbox" checked={showsRoutine.value} onChange={assign(showsRoutine, !showsRoutine.value)} />{" "}
          heartbeats and acks
        </label>
        <span class="soft">Click a host on the map to see only its messages.</span>
      </p>
      <Excerpt run={run} />
    </>
  );
}

function Excerpt({ run: { source, picture } }: { run: ShownRun }) {
  const [following, setFollowing] = useState<Row>();
  const [at, current] = [settledTime.value, currentRows.value.at(-1)];
  if (!excerpt.value || at < excerpt.value.from || at > excerpt.value.until) return <Pending />;
  const { rows, from, until } = excerpt.value;
  const chosen = rows.find((row) => (current ? compareRows(row, current) >= 0 : row.at >= at)) ?? rows.at(-1);
  const isFailedLookup = chosen?.kind === "lookup";
  const onChoose = (row: Row) => {
    seek(row.at);
    goTo([row]);
  };
  return (
    <>
      <Diagram
        rows={rows}
        unfiltered={rows}
        chosen={chosen}
        following={following}
        onChoose={onChoose}
        onFollow={setFollowing}
      />
      {chosen?.host && isFailedLookup && (
        <Why source={source} failure={{ host: chosen.host.index, at: chosen.at, name: chosen.about }} />
      )}
      {chosen?.host && chosen.label && !isPlaying.value && <Packet source={source} row={chosen} sender={chosen.host} />}
      <p class="tools soft">
        The diagram covers {clock(from)} to {clock(until)}.
        {from > 0 && <Link onClick={() => seek(from - 1)}>Load earlier messages</Link>}
        {until < picture.end && <Link onClick={() => seek(until + 1)}>Load later messages</Link>}
      </p>
    </>
  );
}

function Packet({ source, row, sender }: { source: Source; row: Row; sender: Host }) {
  const { answer, error, isPending } = useAnswer("packet", {
    source,
    host: sender.index,
    at: row.at,
    position: row.position,
  });
  if (!answer || isPending) return <Pending error={error} />;
  const { fields, drop } = answer;
  const isLost = row.lost.some((loss) => !loss.host) && !row.taken.length;
  return (
    <section class="fields">
      <p class="tools">
        {drop && !isLost && (
          <button
            type="button"
            title={drop.keys}
            onClick={() => act(`${sender.name}: Drop one "${row.label}" message`, drop)}
          >
            Drop this message
          </button>
        )}
        {!drop && <span class="soft">A fault cannot select this message.</span>}
        {/<..>$|\.[a-z]/.test(row.about) && (
          <span>
            History of <Name name={row.about} />
          </span>
        )}
      </p>
      <List
        items={fields}
        limit={100}
        row={([depth, name, value]) => [
          <div style={`padding-left:${depth}em`}>{value ? name : <b>{name}</b>}</div>,
          value,
        ]}
      />
    </section>
  );
}
