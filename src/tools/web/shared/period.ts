// The part of a run that a timeline shows. Times are in microseconds.
import { clamp, DAY, SECOND } from "./format";

export interface Period {
  from: number;
  until: number;
}

/** The shortest period that a timeline shows. */
export const PERIOD_MIN = SECOND / 10;

/** The intervals of ticks and of the steps in which times are chosen, in seconds. */
const ROUND = [0.001, 0.01, 0.1, 1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 10800, 21600, 43200];

export const lengthOf = ({ from, until }: Period) => until - from;

/** Returns the shortest round interval that is at least `length`. */
export const roundUp = (length: number) =>
  Math.round((ROUND.find((seconds) => seconds * SECOND >= length) ?? Math.ceil(length / DAY) * 86400) * SECOND);

/** Returns the step in which the pointer and the slider choose times. It is a few pixels wide. */
export const stepOf = (period: Period) => roundUp(lengthOf(period) / 400);

/** Returns the period of the given start and length, moved or shortened to lie within a run that ends at `end`. */
export function within(from: number, length: number, end: number): Period {
  const fitting = Math.round(clamp(length, Math.min(PERIOD_MIN, end), end));
  const start = Math.round(clamp(from, 0, end - fitting));
  return { from: start, until: start + fitting };
}

/** Magnifies `period` by `factor`, so that the time `pivot` stays in its place. */
export function zoomed(period: Period, factor: number, pivot: number, end: number): Period {
  const length = clamp(lengthOf(period) / factor, PERIOD_MIN, end);
  return within(pivot - ((pivot - period.from) * length) / lengthOf(period), length, end);
}

/** Returns a period that shows an event from `at` to `until` with some room on both sides. */
export function framing({ at, until }: { at: number; until: number }, end: number): Period {
  // An instant has no length to go by.
  const length = until > at ? until - at : end / 100;
  return within(at - length / 4, length * 1.6, end);
}

/** Returns `period` if it contains `at`, or else one of the same length around `at`. */
export const including = (period: Period, at: number, end: number) =>
  period.from <= at && at <= period.until ? period : within(at - lengthOf(period) / 2, lengthOf(period), end);

/** Returns the style that places an element from `start` to `end` on the axis of `period`. */
export function placed(period: Period, start: number, end: number) {
  const percent = (at: number) => clamp((at - period.from) / lengthOf(period), 0, 1) * 100;
  return `left:${percent(start)}%;width:${percent(end) - percent(start)}%`;
}
