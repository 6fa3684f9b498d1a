// Numbers, sizes and times as people read them.

import { shownAt, writer } from "./zone.js";

const prefixes = [[1e15, "P"], [1e12, "T"], [1e9, "G"], [1e6, "M"], [1e3, "k"], [1, ""], [1e-3, "m"], [1e-6, "µ"], [1e-9, "n"], [1e-12, "p"]];

// grouped puts commas between the thousands of a number.
export const grouped = (text) => String(text).replace(/\d+/, (whole) => whole.replace(/\B(?=(\d{3})+$)/g, ","));

// withDecimals writes 1,234.50. It drops the sign of what is rounded to 0.
export const withDecimals = (value, decimals) => grouped(value.toFixed(decimals).replace(/^-(?=[0.]+$)/, ""));

/** @typedef {number | { decimals: number }} Digits how many are significant, or how many follow the point */

const withDigits = (value, digits) =>
  (typeof digits === "number" ? grouped(round(value, digits)) : withDecimals(value, digits.decimals));

/**
 * number shortens a value: 5.13G, 1,250, 75.5, 0.00123, 200µ, 8.4e18.
 * @param {Digits} digits
 */
export function number(value, digits = 4) {
  if (value === null || value === undefined) return "–";
  const isFixed = typeof digits !== "number";
  const rounded = isFixed ? value : round(value, digits);
  const size = Math.abs(rounded);
  if (size === 0 || ((isFixed || size >= 1e-3) && size < 10_000)) return withDigits(rounded, digits);
  if (size >= 1e18 || size < 1e-12) return rounded.toExponential(digits.decimals).replace("+", "");
  const [unit, letter] = prefixes.find(([least]) => size >= least * 0.999999);
  return `${withDigits(rounded / unit, digits)}${letter}`;
}

const round = (value, digits) => Number(value.toPrecision(digits));

// count writes a whole number in full. Unless it is exact, it is a lower bound.
export const count = (n, exact = true) => `${exact ? "" : "at least "}${n.toLocaleString("en-US")}`;

// counted writes a count with its noun: 1 sample, 3,000 series.
export function counted(n, noun, exact = true) {
  return `${count(n, exact)} ${noun}${n === 1 || noun.endsWith("s") ? "" : "s"}`;
}

// bytes writes a size in binary units.
export function bytes(size, digits = 3) {
  if (size === null || size === undefined) return "–";
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
  const power = Math.abs(size) < 1 ? 0 : Math.min(units.length - 1, Math.floor(Math.log2(Math.abs(size)) / 10));
  return `${withDigits(size / 1024 ** power, digits)} ${units[power]}`;
}

export const units = { s: 1e3, m: 60e3, h: 3600e3, d: 86400e3, w: 7 * 86400e3 };

// milliseconds reads a duration such as 30s, 5m or 1d. It returns NaN for anything else.
export function milliseconds(text) {
  const match = /^(\d+)([smhdw])$/.exec(text);
  return match === null ? NaN : Number(match[1]) * units[match[2]];
}

// duration writes a time in its largest fitting unit: 250 ms, 42 s, 3 h.
export function duration(ms) {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  const [letter, size] = Object.entries(units).findLast(([, unit]) => ms >= unit);
  const count = ms / size;
  return `${count < 10 ? round(count, 2) : Math.round(count)} ${letter === "m" ? "min" : letter}`;
}

const clock = writer({ hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
const seconds = writer({ hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23" });
const day = writer({ month: "short", day: "numeric" });
const month = writer({ month: "short", year: "numeric" });

// moment writes a time in the zone in use.
export const moment = writer({
  year: "numeric", month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23",
});

// tick labels a time on the axis, with the precision that the distance between ticks requires.
export function tick(ms, step) {
  if (step >= 28 * units.d) return month(ms);
  if (step >= units.d || shownAt(ms) % units.d === 0) return day(ms);
  return step < units.m ? seconds(ms) : clock(ms);
}

const dayAndClock = writer({ month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
const date = writer({ year: "numeric", month: "short", day: "numeric" });

// dateTick is like tick for an axis of values, where nothing else gives the day.
export function dateTick(ms, step) {
  if (step >= units.d) return date(ms);
  return step < units.m ? moment(ms) : dayAndClock(ms);
}

const year = writer({ year: "numeric" });

// windowTick labels the calendar window that starts at a time.
export const windowTick = (ms, window) => ({ "1y": year, "1mo": month }[window] ?? day)(ms);

// period names the time from start until the exclusive end, which is a calendar window if that is given.
export function period({ start, end }, window) {
  if (window === undefined) return `${moment(start)} – ${(end - start < units.d ? seconds : dayAndClock)(end)}`;
  if (window === "1w") return `${day(start)} – ${date(end - 1)}`;
  return window === "1d" ? date(start) : windowTick(start, window);
}

// tags writes the tags of a group or series: host=web-1, dc=fra.
export function tags(values) {
  return Object.entries(values ?? {}).map(([key, value]) => `${key}=${value === "" ? '""' : value}`).join(", ");
}
