// The rows of the message diagram, as `src/tools/report/page/messages.rs` writes them, and their wording.
import type { PackedMessages } from "../generated/types";
import { duration, SECOND } from "./format";

/** The longest gap between two rows of a followed request. */
const PAUSE_MAX = 20 * SECOND;

export interface Host {
  index: number;
  name: string;
  /** The scenario entry that defines the host. */
  entry: string;
}

/** A message, an event on a host, a fault, a step, or a gap in the recording. */
export interface Row {
  at: number;
  /** The number of earlier rows with the same time. */
  order: number;
  host?: Host;
  kind: string;
  text: string;
  about: string;
  /** The kind of the message, or an empty string for any other row. */
  label: string;
  protocol: string;
  /** Identifies the message among those of its host with the same time. */
  position: number;
  transaction?: number;
  to?: Host;
  taken: { host?: Host; delay: number }[];
  lost: { host?: Host; cause: string }[];
}

export function unpack({ hosts, texts, rows }: PackedMessages): Row[] {
  const string = (index = 0) => texts[index] ?? "";
  const known = new Map(
    Object.entries(hosts).map(([key, [name, entry]]) => [+key, { index: +key, name, entry: string(entry) }]),
  );
  let [at, order] = [0, -1];
  return rows.map(
    ([step, host, kind, text, about, label, transaction, to = -1, taken = [], lost = [], protocol, position = 0]) => {
      [at, order] = [at + step, step ? 0 : order + 1];
      return {
        at,
        order,
        kind,
        position,
        transaction,
        host: known.get(host),
        to: known.get(to),
        text: string(text),
        about: string(about),
        label: string(label),
        protocol: string(protocol),
        taken: taken.map(([host, delay]) => ({ host: known.get(host), delay })),
        lost: lost.map(([cause, host]) => ({ host: known.get(host), cause: string(cause) })),
      };
    },
  );
}

export const compareRows = (a: Row, b: Row) => a.at - b.at || a.order - b.order;

export const parties = (row: Row) =>
  [row.host, row.to, ...row.taken.map((receipt) => receipt.host), ...row.lost.map((loss) => loss.host)].filter(
    (host) => !!host,
  );

export function sentence(row: Row): string {
  const name = row.host?.name ?? "";
  if (row.label) return `${name} sends ${row.to?.name ?? "out"} ${row.text}`;
  return `${{ fault: "Fault:", heal: "Fault:", step: "Operator:" }[row.kind] ?? name} ${row.text}`;
}

/** States who received a message, and why it was dropped. */
export function delivery({ label, taken, lost }: Row): string {
  const some = (all: { host?: Host }[]) => {
    const names = all.flatMap((recipient) => recipient.host?.name ?? []);
    return names.slice(0, 4).join(", ") + (names.length > 4 ? ` and ${names.length - 4} more` : "");
  };
  const parts = [
    taken[0] && `It reaches ${some(taken)} after ${duration(taken[0].delay)}.`,
    lost[0] && `${some(lost) ? `It does not reach ${some(lost)}` : "It is dropped"}: ${lost[0].cause}.`,
  ];
  return parts.filter(Boolean).join(" ") || (label && "No host processes it in the period shown.");
}

/** Returns the rows of a request: its transaction, and the client's other activity on the same subject. */
export function followed(rows: Row[], row: Row): Row[] {
  const isSame = (other: Row) => !!row.transaction && other.transaction === row.transaction;
  const client = (rows.find((other) => isSame(other) && other.at >= row.at - PAUSE_MAX) ?? row).host;
  const isAbout = (other: Row) => other.about === row.about && parties(other).some((host) => host === client);
  const belongs = (other: Row) => isSame(other) || ((row.about || !row.transaction) && isAbout(other));
  const edge = (side: Row[]) =>
    rows.indexOf(
      side.reduce((last, other) => (Math.abs(other.at - last.at) <= PAUSE_MAX && belongs(other) ? other : last), row),
    );
  const index = rows.indexOf(row);
  const isContext = (other: Row) => !other.host || (other.host === client && !other.label && !other.about);
  return rows
    .slice(edge(rows.slice(0, index).reverse()), edge(rows.slice(index)) + 1)
    .filter((other) => belongs(other) || isContext(other));
}
