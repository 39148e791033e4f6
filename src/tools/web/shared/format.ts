// Times and numbers as text. All times are in microseconds since the start of the run.

export const SECOND = 1e6;
export const MINUTE = 60 * SECOND;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

/** Formats a time as `09:00:00.250` or `2d 09:00:00.250`. */
export function clock(at: number): string {
  const time = new Date(Math.floor(at / 1000)).toISOString().slice(11, 23);
  return at < DAY ? time : `${Math.floor(at / DAY)}d ${time}`;
}

/** Formats a time without its milliseconds. */
export const shortClock = (at: number) => clock(at).slice(0, -4);

/** Formats a time without seconds and milliseconds that are zero. */
export const exactClock = (at: number) => clock(at).replace(/(:00)?\.000$/, "");

/** Formats a period and its length. `end` is the end of the run. */
export function timeRange(from: number, until: number, end: number): string {
  if (until - from < 1000) return `at ${shortClock(from)}`;
  if (until >= end) return `from ${shortClock(from)} to the end of the run (at least ${duration(end - from)})`;
  return `from ${shortClock(from)} to ${shortClock(until)} (${duration(until - from)})`;
}

/** Parses a time as `clock` formats it. The seconds are optional. */
export function parseClock(text: string): number | undefined {
  const parts = text.trim().match(/^(?:(\d+)d\s*)?(\d+):([0-5]\d)(?::([0-5]\d(?:\.\d+)?))?$/);
  if (!parts) return undefined;
  return Math.round([DAY, HOUR, MINUTE, SECOND].reduce((sum, unit, n) => sum + unit * Number(parts[n + 1] ?? 0), 0));
}

/** Formats a length of time in at most two units, such as `4.56 s` or `2 h 40 min`. */
export function duration(length: number): string {
  if (length < SECOND) return `${Number((length / 1000).toPrecision(3))} ms`;
  if (length < MINUTE) return `${Number((length / SECOND).toPrecision(3))} s`;
  const units = [
    { name: "d", size: DAY },
    { name: "h", size: HOUR },
    { name: "min", size: MINUTE },
    { name: "s", size: SECOND },
  ];
  const largest = units.findIndex(({ size }) => length >= size);
  const [major, minor] = units.slice(largest);
  if (!major || !minor) throw new Error("a minute or more has two units");
  const rounded = Math.round(length / minor.size) * minor.size;
  const rest = (rounded % major.size) / minor.size;
  return `${Math.floor(rounded / major.size)} ${major.name}${rest ? ` ${rest} ${minor.name}` : ""}`;
}

export const grouped = (count: number) => count.toLocaleString("en-US");

export const plural = (count: number, noun: string) => `${grouped(count)} ${noun}${count === 1 ? "" : "s"}`;

export const clamp = (value: number, low: number, high: number) => Math.max(low, Math.min(value, high));
