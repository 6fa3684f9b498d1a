// The time range of a chart.

import { now } from "./api.js";
import { milliseconds, units } from "./format.js";
import { isMoving, readMoment } from "./moments.js";

export const spans = ["15m", "1h", "6h", "1d", "7d", "30d"];

// range returns the time range in milliseconds since 1970. Without a fixed one it ends now.
export function range({ from, to, span }) {
  const at = Math.floor(now());
  const end = to === "" ? at : readMoment(to, at, true);
  return { from: from === "" ? end - milliseconds(span) : readMoment(from, at), to: end };
}

// moves reports whether the time range is relative to now.
export const moves = ({ from, to }) => [from, to].every((text) => text === "" || isMoving(text));

// isRelative reports whether a query has no fixed start.
export const isRelative = (query) => query.relative ?? moves({ from: query.from, to: "" });

export const iso = (ms) => new Date(ms).toISOString().replace(".000Z", "Z");

// fixed returns the chart for a time range that does not move, no shorter than two seconds.
export function fixed(chart, from, to) {
  const middle = (from + to) / 2;
  const half = Math.max(units.s, (to - from) / 2);
  const ends = { from: iso(Math.round(middle - half)), to: iso(Math.round(middle + half)) };
  return { ...chart, ...ends, window: "auto", refresh: "" };
}
