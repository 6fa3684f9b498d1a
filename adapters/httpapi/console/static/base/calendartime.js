// @ts-check
// Times by the calendar of the zone in use: today, -1mo, now-1M/M. The API reads the same ones.

import { shownAt, whenShown } from "./zone.js";

const day = 86400e3;
const monday = 4 * day; // the first of 1970
const stepMax = { months: 1200, span: 36525 * day };
const words = new Map([["today", "now/d"], ["yesterday", "now-1d/d"]]);
const form = /^(?:now|(?:now)?-(\d{1,9})(mo|[smhdwMQy]))(?:\/(mo|[smhdwMQy]))?$/;

/** @type {Record<string, number | undefined>} */
const spans = { s: 1e3, m: 60e3, h: 3600e3, d: day, w: 7 * day };
/** @type {Record<string, number | undefined>} */
const months = { mo: 1, M: 1, Q: 3, y: 12 };

/**
 * isPeriod reports whether a valid time is a word or a rounding, and so names a whole period.
 * @param {string} text
 */
export const isPeriod = (text) => words.has(text.trim()) || text.includes("/");

/**
 * roundingOf returns the length of the period that a time such as now/w names, or undefined if it names none.
 * @param {string} text
 * @returns {{ months?: number, span?: number } | undefined}
 */
export function roundingOf(text) {
  const unit = form.exec(words.get(text.trim()) ?? text.trim())?.[3];
  return unit === undefined ? undefined : { months: months[unit], span: spans[unit] };
}

/**
 * shiftedPeriods moves a range of whole periods, such as last month, by its own length. It returns undefined for
 * another range, and null if the result would begin in the future.
 * @param {{ from: string, to: string }} time
 * @param {number} direction -1 or 1
 */
export function shiftedPeriods({ from, to }, direction) {
  const first = periodsBack(from);
  const last = to === "" || to === "now" ? first && { ...first, back: 0 } : periodsBack(to);
  if (first === undefined || last?.unit !== first.unit) return undefined;
  const by = -direction * (first.back - last.back + 1);
  if (first.back + by < 0) return null;
  const write = (/** @type {number} */ back) => `now${back > 0 ? `-${back}${first.unit}` : ""}/${first.unit}`;
  return { from: write(first.back + by), to: last.back + by > 0 ? write(last.back + by) : "" };
}

/**
 * periodsBack reads a time such as now-2M/M, which is two months back.
 * @param {string} text
 */
function periodsBack(text) {
  const [, back = "0", step, unit] = form.exec((words.get(text.trim()) ?? text.trim()).replaceAll("mo", "M")) ?? [];
  return unit === undefined || (step ?? unit) !== unit ? undefined : { back: Number(back), unit };
}

/**
 * readCalendarTime returns milliseconds since 1970, or null for another kind of time.
 * @param {string} text
 * @param {number} now
 * @param {boolean} latest whether a period means its last millisecond
 */
export function readCalendarTime(text, now, latest) {
  const [, count = "0", step = "s", period] = form.exec(words.get(text) ?? text) ?? [];
  const back = { months: Number(count) * (months[step] ?? 0), span: Number(count) * (spans[step] ?? 0) };
  if ((period === undefined && !(step in months)) || back.months > stepMax.months || back.span > stepMax.span) {
    return null;
  }
  const shown = isShort(step) ? shownAt(now - back.span) : monthsBefore(shownAt(now), back.months) - back.span;
  const at = isShort(step) ? now - back.span : whenShown(shown);
  if (period === undefined) return at;
  const [start, end] = isShort(period) ? clockPeriod(at, period) : datePeriod(shown, period).map(whenShown);
  return latest ? end - 1 : start;
}

/** @param {string} unit */
const isShort = (unit) => (spans[unit] ?? day) < day;

/**
 * monthsBefore returns the same day and time of an earlier month, or of its last day if it is too short.
 * @param {number} shown
 * @param {number} count
 */
function monthsBefore(shown, count) {
  const date = new Date(shown);
  const [year, month] = [date.getUTCFullYear(), date.getUTCMonth() - count];
  return Math.min(Date.UTC(year, month, date.getUTCDate()), Date.UTC(year, month + 1, 0)) + modulo(shown, day);
}

/**
 * clockPeriod returns the start and the end of a second, minute or hour. One that clocks show twice counts as two.
 * @param {number} at
 * @param {string} unit
 */
function clockPeriod(at, unit) {
  const span = Number(spans[unit]);
  const start = at - modulo(shownAt(at), span);
  return [start, start + span];
}

/**
 * datePeriod returns what clocks show at the start and at the end of a day, week, month, quarter or year.
 * @param {number} shown
 * @param {string} unit
 */
function datePeriod(shown, unit) {
  const span = spans[unit];
  if (span !== undefined) {
    const start = shown - modulo(shown - monday, span);
    return [start, start + span];
  }
  const count = Number(months[unit]);
  const date = new Date(shown);
  const month = date.getUTCMonth() - (date.getUTCMonth() % count);
  return [month, month + count].map((first) => Date.UTC(date.getUTCFullYear(), first));
}

/**
 * @param {number} n
 * @param {number} of
 */
const modulo = (n, of) => ((n % of) + of) % of;
