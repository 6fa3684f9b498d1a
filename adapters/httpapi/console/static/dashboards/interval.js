// @ts-check
// How often a panel refreshes. This is the only rule, for built-in, saved and imported dashboards.

import { milliseconds, units } from "../base/format.js";
import { isOpen, range } from "../query/range.js";
import { canRefresh } from "../widgets/times.js";

/** @typedef {Pick<Query, "span" | "from" | "to">} Time */

/** @param {Time} time */
function lengthOf(time) {
  if (isOpen(time)) return Infinity;
  const { from, to } = range(time);
  return to - from;
}

/** @param {number} length of a time range */
function usualInterval(length) {
  if (length <= 6 * units.h) return "15s";
  return length <= 2 * units.d ? "1m" : "5m";
}

/**
 * intervalOf returns a duration such as 15s, or "" for no refresh.
 * @param {Time} shown
 * @param {Time & { refresh: string }} saved
 * @param {string | null} chosen by the reader
 */
export function intervalOf(shown, saved, chosen) {
  if (!canRefresh(shown)) return "";
  if (chosen !== null && chosen !== "auto") return milliseconds(chosen) > 0 ? chosen : "";
  if (saved.refresh === "off") return "";
  const length = lengthOf(shown);
  const usual = usualInterval(length);
  if (!(milliseconds(saved.refresh) > 0)) return usual;
  // Five seconds that were saved for an hour are not meant for a month.
  const isTooShort = length > lengthOf(saved) && milliseconds(saved.refresh) < milliseconds(usual);
  return isTooShort ? usual : saved.refresh;
}
