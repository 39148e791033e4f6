// States which hosts have lost or regained which names.
import { Fragment } from "preact";
import { grouped, plural } from "../shared/format";
import type { LookupRow, Source } from "./api";
import { Why } from "./Why";
import { List, Moment, Name } from "./widgets";

/** The number of names that a row shows if it has too many to list. */
const SAMPLE = 4;

/** The words for each effect when it appears, and when it disappears. */
const EFFECTS: Record<LookupRow["effect"], [string, string]> = {
  failed: ["cannot resolve", "can now resolve"],
  "wrong-address": ["got a stale or wrong address for", "can now get the right address for"],
  "owner-down": ["cannot reach a host that is down:", "can now reach"],
  slow: ["waited more than 1 s for", "no longer waited for"],
  "client-down": ["went down and could not look up", "stayed up and could look up"],
};

/** `source` is the run that has the failures. Without it, the rows list failures that are gone. */
export function LookupRows({ rows, source }: { rows: LookupRow[]; source?: Source }) {
  const row = (group: LookupRow) => {
    const names = group.names.length < group.name_count ? group.names.slice(0, SAMPLE) : group.names;
    return [
      <div class="loss">
        <b>{group.who}</b>{" "}
        <span class={!source ? "pass" : group.effect === "slow" ? "inconclusive" : "fail"}>
          {EFFECTS[group.effect][source ? 0 : 1]}
        </span>{" "}
        {group.pairs < group.hosts * group.name_count && "some of "}
        {names.map((name, n) => (
          <Fragment key={name}>
            {n > 0 && ", "}
            <Name name={name} />
          </Fragment>
        ))}
        {group.name_count > names.length && ` and ${grouped(group.name_count - names.length)} more`}
        <div class="soft">
          {plural(group.lookups, "lookup")} from <Moment at={group.from} /> to <Moment at={group.last.at} />
          {source && recovery(group)}
        </div>
        {source && <Why source={source} failure={group.last} />}
      </div>,
    ];
  };
  return <List items={rows} row={row} />;
}

function recovery({ effect, pairs, unrecovered }: LookupRow) {
  if (unrecovered === 0) return "; recovered later";
  // Only a host that lacks a name has something to recover from, and is marked on the map until then.
  if (effect !== "failed" && effect !== "wrong-address") return unrecovered === pairs ? "; no better at the end" : "";
  if (unrecovered === pairs) return "; no recovery seen";
  return `; ${grouped(pairs - unrecovered)} of ${grouped(pairs)} pairs of host and name recovered later`;
}
