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
  const row = (it: LookupRow) => {
    const names = it.names.length < it.name_count ? it.names.slice(0, SAMPLE) : it.names;
    return [
      <div class="loss">
        <b>{it.who}</b>{" "}
        <span class={!source ? "pass" : it.effect === "slow" ? "inconclusive" : "fail"}>
          {EFFECTS[it.effect][source ? 0 : 1]}
        </span>{" "}
        {it.pairs < it.hosts * it.name_count && "some of "}
        {names.map((name, n) => (
          <Fragment key={name}>
            {n > 0 && ", "}
            <Name name={name} />
          </Fragment>
        ))}
        {it.name_count > names.length && ` and ${grouped(it.name_count - names.length)} more`}
        <div class="soft">
          {plural(it.lookups, "lookup")} from <Moment at={it.from} /> to <Moment at={it.last.at} />
          {source && recovery(it)}
        </div>
        {source && <Why source={source} failure={it.last} />}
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
