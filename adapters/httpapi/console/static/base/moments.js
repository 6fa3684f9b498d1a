// Times as people type them. The API reads the same ones.

import { readCalendarTime } from "./calendartime.js";
import { shownAt, whenShown } from "./zone.js";

const spans = { ms: 1, s: 1e3, m: 60e3, h: 3600e3, d: 86400e3, w: 7 * 86400e3 };
const clock = /^(\d{4})(-?)(\d\d)\2(\d\d)(?:[Tt]| +)(\d\d):?(\d\d)(?::?(\d\d)(?:[.,](\d{1,9}))?)? ?(?:(Z|z|UTC|GMT)|([+-])(\d\d)(?::?(\d\d))?)?$/;

// isMoving reports whether a time is relative to now.
export const isMoving = (text) => /^\s*(now|-|today|yesterday)/.test(text);

// readMoment returns milliseconds since 1970, or NaN for what is no time. now-7d, -1h, and periods such as 2026-12
// or today count; of those latest takes the last moment. Without an offset, times are of the zone in use.
export function readMoment(text, now, latest = false) {
  const wanted = text.trim();
  if (wanted === "now") return now;
  const before = /^(?:now)?-(\d+)(ms|[smhdw])$/.exec(wanted);
  if (before !== null) return before[1] > 0 ? now - before[1] * spans[before[2]] : NaN;
  return readCalendarTime(wanted, now, latest) ??
    [readClock, readCalendar, readEpoch].map((read) => read(wanted, latest)).find((ms) => ms !== null) ?? NaN;
}

function readClock(text) {
  const match = clock.exec(text);
  if (match === null) return null;
  const [, year, , month, day, hour, minute, second = 0, fraction = "", utc, sign, hours = 0, minutes = 0] = match;
  const shown = date(year, month, day) + ((hour * 60 + Number(minute)) * 60 + Number(second)) * 1000 + Math.floor(`0.${fraction || 0}` * 1000);
  if (hour > 23 || minute > 59 || second > 59) return NaN;
  if (utc !== undefined) return shown;
  return sign === undefined ? whenShown(shown) : shown - Number(`${sign}1`) * (hours * 60 + Number(minutes)) * 60e3;
}

// date returns the beginning of a day in UTC, or NaN if no calendar has it.
function date(year, month, day) {
  const at = new Date(`${year}-${month}-${day}T00:00:00Z`);
  return at.getUTCDate() === Number(day) ? at.getTime() : NaN;
}

function readCalendar(text, latest) {
  const match = /^(\d{4})(?:-(\d\d)(?:-(\d\d))?|(\d\d)(\d\d))?$/.exec(text);
  if (match === null) return null;
  const [year, month, day] = [match[1], match[2] ?? match[4], match[3] ?? match[5]];
  const first = date(year, month ?? "01", day ?? "01");
  if (Number.isNaN(first) || !latest) return Number.isNaN(first) ? NaN : whenShown(first);
  const next = day !== undefined ? first + spans.d : month !== undefined ? Date.UTC(year, month, 1) : Date.UTC(Number(year) + 1, 0, 1);
  return whenShown(next) - 1;
}

const [epochLeast, epochMost] = [315532800, 253402300799]; // seconds: the years 1980 to 9999

// readEpoch takes the unit in which a number lies in these years. In no two it does.
function readEpoch(text) {
  if (!/^\d+(\.\d*)?$/.test(text)) return null;
  if (/^(19|2[01])\d\d(0[1-9]|1[0-2])([0-2]\d|3[01])([01]\d|2[0-3])[0-5]\d([0-5]\d)?$/.test(text)) return NaN; // a date, or an epoch?
  const value = Number(text);
  if (value === 0) return 0;
  const perSecond = [1, 1e3, 1e6, 1e9].find((n) => value / n >= epochLeast && Math.floor(value / n) <= epochMost);
  return perSecond === undefined ? NaN : Math.floor((value / perSecond) * 1000);
}

// writeMoment writes a time shortly, as readMoment reads it.
export function writeMoment(ms, latest = false) {
  const [day, clock] = new Date(shownAt(ms)).toISOString().slice(0, -1).split("T");
  return readMoment(day, ms, latest) === ms ? day : `${day} ${clock.replace(/(:00)?\.000$/, "")}`;
}
