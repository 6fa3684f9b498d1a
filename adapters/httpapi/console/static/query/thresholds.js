// @ts-check
// The thresholds of a chart. In a URL they are "ok,80:warning,90:critical": an optional level for the lowest values,
// and then steps, each of which applies from its number on.

/**
 * @typedef {{ from: number, level: string }} Step
 * @typedef {{ base: string, steps: Step[] }} Thresholds with ascending steps
 */

/** In the order of their severity. */
export const levels = ["none", "ok", "warning", "critical"];

/** severityOf returns 1 for a warning, 2 for critical, and otherwise 0. */
export const severityOf = (level = "none") => Math.max(0, levels.indexOf(level) - 1);

const stepPattern = /^([+-]?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?):(\w+)$/;

/**
 * parseThresholds skips the parts that it cannot read, such as a level of a later release.
 * @param {string} text
 * @returns {Thresholds}
 */
export function parseThresholds(text = "") {
  const parts = text.split(",").map((part) => part.trim().replace(" ", "+")); // a URL turns 1e+9 into "1e 9"
  const steps = parts.map((part) => stepPattern.exec(part) ?? [])
    .map(([, number, level]) => ({ from: Number(number), level }))
    .filter(({ from, level }) => Number.isFinite(from) && levels.includes(level));
  return { base: levels.includes(parts[0]) ? parts[0] : "none", steps: ascending(steps) };
}

/**
 * areThresholds reports whether parseThresholds reads all parts of a text.
 * @param {string} text
 */
export function areThresholds(text) {
  const parts = text.split(",");
  return parseThresholds(text).steps.length === parts.length - Number(levels.includes(parts[0].trim()));
}

/** @param {Step[]} steps */
const ascending = (steps) => [...steps].sort((a, b) => a.from - b.from);

/**
 * writeThresholds is the inverse of parseThresholds. It takes the steps in any order.
 * @param {Thresholds} thresholds
 */
export function writeThresholds({ base, steps }) {
  return [...(base === "none" ? [] : [base]), ...ascending(steps).map(({ from, level }) => `${from}:${level}`)].join();
}

/**
 * levelOf returns the level of a value. What is not a number has none, so a missing value never looks healthy.
 * @param {unknown} value
 * @param {Thresholds} thresholds
 */
export function levelOf(value, { base, steps }) {
  if (typeof value !== "number" || Number.isNaN(value)) return "none";
  return steps.filter(({ from }) => value >= from).at(-1)?.level ?? base;
}

/**
 * boundariesOf returns the values at which the level changes, each with the more severe level and the side that has it.
 * @param {Thresholds} thresholds
 */
export function boundariesOf({ base, steps }) {
  return steps.flatMap(({ from: value, level: above }, i) => {
    const below = steps[i - 1]?.level ?? base;
    if (above === below) return [];
    const rises = levels.indexOf(above) > levels.indexOf(below);
    return [rises ? { value, level: above, side: "≥" } : { value, level: below, side: "<" }];
  });
}
