// The window of a query, which is also the step of its chart, and the variables that depend on it.

import { isLocal, monthsIn, windowAt } from "../base/calendar.js";
import { milliseconds, units } from "../base/format.js";
import { zoneName } from "../base/zone.js";
import { significant, tokenize } from "../promql/lexer.js";
import { isRunning } from "./functions.js";
import { coversRange, followsWindows, hasWindows, languageOf } from "./languages.js";
import { hasBars } from "./look.js";
import { elapsedEnd, range } from "./range.js";

export const windows = "1s 5s 10s 15s 30s 1m 2m 5m 10m 15m 30m 1h 2h 6h 12h 1d 1w".split(" ");
// calendar are the windows that follow the calendar of the time zone in use, as the axis does, with their usual days.
export const calendar = { "1d": 1, "1w": 7, "1mo": 30, "1y": 365 };

// Each point has two pixels or more, and bars need more than lines.
const pointsMax = (query) => Math.min(query.top === "all" || hasBars(query) ? 100 : 400, innerWidth / 2);
const stepsMax = 1100; // at the minimum step of a panel, which its title may name: three years of days
const pointsMin = 60; // below which a chart is not smoothed more than it must be
const assumedInterval = units.m; // Prometheus' default scrape interval

// windowOf returns the window to query: the selected one, or the smallest that gives few enough points and suits the
// spacing of the samples. PromQL at fixed steps has no months and years.
export function windowOf(query) {
  if (isRunning(query)) return windowOfRunningTotal(query);
  const isListed = [...windows, query.step, query.commonWindow].includes(query.window) ||
    (query.window in monthsIn && hasWindows(query));
  if (query.window !== "auto" && (followsWindows(query) || isListed)) return query.window;
  const { from, to } = range(query);
  const { spacing } = query;
  const cutsWindows = languageOf(query).cutsWindows(query);
  const fits = (width) => (cutsWindows ? isEven(width, spacing, to - from) : width >= spacing.interval);
  const minimum = milliseconds(query.step); // of an imported panel
  const needed = minimum > 0 && comparesInStep(query.promql) ? 2 * spacing.interval : 0;
  const suits = minimum >= 2 * spacing.interval || (minimum >= needed && fits(minimum));
  if (suits && to - from <= stepsMax * minimum) return query.step;
  const least = Math.max(needed, (to - from) / pointsMax(query));
  const window = windows.find((w) => milliseconds(w) >= least && fits(milliseconds(w))) ?? windows.at(-1);
  return minimum > milliseconds(window) ? query.step : window;
}

// windowOfRunningTotal returns a window that divides the periods. The windows before the range are requested too, so
// they are not many more than the points of a chart.
function windowOfRunningTotal(query) {
  const { from, to } = range(query);
  const starts = [from, to].map((time) => windowAt(time, query.period).start);
  const finest = query.window === query.commonWindow ? 0 : (to - starts[0]) / (4 * pointsMax(query));
  const least = Math.min(units.d, Math.max(finest, widthOf(windowOf({ ...query, period: "" }))));
  const dividesPeriods = (window) => starts.every((start) => windowAt(start, window).start === start);
  return windows.find((window) => milliseconds(window) >= least && dividesPeriods(window));
}

// comparesInStep reports whether an expression has no value for a step with only one sample.
function comparesInStep(promql) {
  const outline = significant(tokenize(promql)).map(({ kind, text }) => (kind === "string" ? "" : text)).join(" ");
  return /\b(i?rate|increase|i?delta|deriv|changes|resets) \([^[]*\[ \$\{?__interval/.test(outline);
}

// isEven reports whether windows of a width hold about equally many samples of each series. Unless the samples keep
// exactly to a schedule that divides the width, a window has one more or one fewer at times, so it needs several.
// Events at random times have no spacing to suit.
function isEven(width, { interval, regular, jitter }, span) {
  if (!regular || (!jitter && width % interval === 0)) return true;
  return width >= Math.min(4 * interval, Math.max(2 * interval, span / pointsMin));
}

// widthOf returns the width of a window in milliseconds, roughly for months and years.
export const widthOf = (window) => (window in calendar ? calendar[window] * units.d : milliseconds(window));

// zoneOf returns the time zone of a query's windows, "" for UTC.
export function zoneOf(query) {
  return followsWindows(query) && isLocal(windowOf(query)) ? zoneName() : "";
}

// promDuration writes milliseconds as PromQL does, rounded up to seconds: 75s, 5m.
export function promDuration(ms) {
  const whole = Math.ceil(ms / units.s) * units.s;
  const letter = ["d", "h", "m", "s"].find((unit) => whole % units[unit] === 0);
  return `${whole / units[letter]}${letter}`;
}

// rangeVariables matches the variables for the length of the time range.
export const rangeVariables = /\$\{__range(_ms|_s)?\}|\$__range(_ms|_s)?\b/g;

// rangeEndOf returns the end of $__range. A stat of today is evaluated now, so a whole day would include yesterday.
export function rangeEndOf(query) {
  const endsNow = query.mode === "promql" && query.view !== "" && !coversRange(query);
  return endsNow ? elapsedEnd(query) : range(query).to;
}

// fillVariables replaces Grafana's variables for time in text. $__rate_interval is defined as there: long enough for
// four samples, and for consecutive steps to overlap by one, so that no increase is missed.
// $__window is the part of a step that is covered by the time range.
export function fillVariables(text, query, { step = widthOf(windowOf(query)), covered = step } = {}) {
  const { from } = range(query);
  const interval = Math.max(query.spacing.interval, milliseconds(query.scrape) || 0) || assumedInterval;
  const values = {
    interval: step, rate_interval: Math.max(step + interval, 4 * interval), window: covered,
    range: rangeEndOf(query) - from,
  };
  const variable = /\$(\{)?__(rate_interval|interval|range|window)(_ms|_s)?\b(\})?/g;
  return text.replace(variable, (_, open, name, unit, close = "") => {
    const ms = values[name];
    const isExact = ["window", "interval"].includes(name) && ms % units.s !== 0;
    const value = { _ms: Math.round(ms), _s: isExact ? ms / units.s : Math.round(ms / units.s) }[unit];
    return `${value ?? (isExact ? `${ms}ms` : promDuration(ms))}${open === undefined ? close : ""}`;
  });
}
