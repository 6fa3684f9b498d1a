// The time range of a chart.

import { now } from "../base/api.js";
import { isPeriod, roundingOf } from "../base/calendartime.js";
import { milliseconds, units } from "../base/format.js";
import { isMoving, readMoment } from "../base/moments.js";

export const spans = ["15m", "1h", "6h", "1d", "7d", "30d"];

// calendarRanges are the presets that follow the calendar of the zone in use, by their names.
export const calendarRanges = new Map([
  ["today", { from: "today", to: "" }], ["yesterday", { from: "yesterday", to: "yesterday" }],
  ...Object.entries({ week: "w", month: "M", year: "y" }).flatMap(([name, unit]) => [
    [`this ${name}`, { from: `now/${unit}`, to: "" }],
    [`last ${name}`, { from: `now-1${unit}/${unit}`, to: `now-1${unit}/${unit}` }],
  ]),
]);

const synonyms = new Map([["now", ""], ["now/d", "today"], ["now-1d/d", "yesterday"]]);

// calendarNameOf returns the name of the calendar preset that a time range is, if any.
export function calendarNameOf(time) {
  const [from, to] = [time.from, time.to].map((text) => synonyms.get(text) ?? text);
  return [...calendarRanges].find(([, preset]) => preset.from === from && preset.to === to)?.[0];
}

// rangeNameOf names a time range that moves, as in "last 7d", and returns undefined for others.
export function rangeNameOf(time) {
  const start = time.from || `-${time.span}`;
  const endsNow = start.startsWith("-") && isRelative(time) && time.to === "" && !isOpen(time);
  return endsNow ? `last ${start.slice(1)}` : calendarNameOf(time);
}

// range returns the time range in milliseconds since 1970. Without a fixed one it ends now. The span "all" has the
// extent of the samples, once measureExtent has found it.
export function range(chart) {
  const { from, to, span } = chart;
  const at = Math.floor(now());
  const extent = span === "all" ? { from: 0, ...chart.extent } : {};
  const end = to === "" ? extent.to ?? at : readMoment(to, at, true);
  return { from: from === "" ? extent.from ?? end - milliseconds(span) : readMoment(from, at), to: end };
}

// isOpen reports whether an end of the time range is that of the samples.
export const isOpen = ({ from, to, span }) => span === "all" && (from === "" || to === "");

// moves reports whether the time range is relative to now.
export const moves = ({ from, to }) => [from, to].every((text) => text === "" || isMoving(text));

// isRelative reports whether a query starts at an arbitrary time, as with -7d, and not with a date or today.
export const isRelative = (query) => query.relative ?? (moves({ from: query.from, to: "" }) && !isPeriod(query.from));

export const iso = (ms) => new Date(ms).toISOString().replace(".000Z", "Z");

// resolved returns a query with the ends that its time range has at one moment, and with that moment. It remembers how
// the start was written, on which the period before depends.
export const resolved = (query, { from, to }) => ({
  ...query, from: iso(from), to: iso(to), resolvedAt: Math.floor(now()),
  relative: isRelative(query), rounding: roundingOfStart(query),
});

// roundingOfStart returns the length of the period at whose start a query begins, as with now/w.
export const roundingOfStart = (query) => query.rounding ?? roundingOf(query.from);

// elapsedEnd returns the end of the time range, or now if it has begun and not ended.
export function elapsedEnd(query) {
  const { from, to } = range(query);
  const at = query.resolvedAt ?? Math.floor(now());
  return from < at ? Math.min(to, at) : to;
}

// fixed returns the chart for a time range that does not move, no shorter than two seconds.
export function fixed(chart, from, to) {
  const middle = (from + to) / 2;
  const half = Math.max(units.s, (to - from) / 2);
  const ends = { from: iso(Math.round(middle - half)), to: iso(Math.round(middle + half)) };
  return { ...chart, ...ends, window: "auto", refresh: "" };
}
