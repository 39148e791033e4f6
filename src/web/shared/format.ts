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

/** Parses a time as `clock` formats it. The seconds are optional. */
export function parseClock(text: string): number | undefined {
  const parts = text.trim().match(/^(?:(\d+)d\s*)?(\d+):([0-5]\d)(?::([0-5]\d(?:\.\d+)?))?$/);
  if (!parts) return undefined;
  return Math.round([DAY, HOUR, MINUTE, SECOND].reduce((sum, unit, n) => sum + unit * Number(parts[n + 1] ?? 0), 0));
}

export function duration(length: number): string {
  const units = [
    [DAY, "d"],
    [HOUR, "h"],
    [MINUTE, "min"],
  ] as const;
  const [size, unit] = units.find(([size]) => length >= 2 * size) ?? (length >= SECOND ? [SECOND, "s"] : [1000, "ms"]);
  return `${Number((length / size).toPrecision(3))} ${unit}`;
}

export const grouped = (count: number) => count.toLocaleString("en-US");

export const plural = (count: number, noun: string) => `${grouped(count)} ${noun}${count === 1 ? "" : "s"}`;

export const clamp = (value: number, low: number, high: number) => Math.max(low, Math.min(value, high));
