// @ts-check
// Decides whether the values of a rule are percentages, and finds a threshold that is on another scale.

import { notationOf, parseQuantity } from "../base/quantity.js";
import { unitOfName } from "../base/unit.js";
import { metricNames } from "./lexer.js";

const valueAsPercentage = /(\$value|\.Value)\s*\|\s*humanizePercentage\b|\bhumanizePercentage\s+(\$value|\.Value)\b/;

/** @param {Record<string, string>} annotations */
export function formatsPercentage(annotations = {}) {
  return Object.values(annotations).some((text) => valueAsPercentage.test(text));
}

/**
 * scaleOf returns the notation of quantity.js for a rule's threshold. That is the unit of its values, if they have one.
 * @param {{ expr: string, annotations?: Record<string, string> }} rule
 * @param {Pick<import("./analysis.js").Analysis, "whole">} analysis
 * @param {string} unit
 */
export function scaleOf({ expr, annotations }, { whole }, unit) {
  if (!["number", "own", "persecond"].includes(unit)) return unit;
  if (whole === 100) return "hundredths";
  if (formatsPercentage(annotations)) return "fraction";
  const dividesPercent = metricNames(expr).some((name) => unitOfName(name) === "percent");
  return whole === 1 && unit !== "persecond" && !dividesPercent ? "quotient" : unit;
}

/**
 * promptFor says what to enter in place of a text that is no threshold.
 * @param {string} text
 * @param {string} scale
 */
export function promptFor(text, scale) {
  const { symbol, example } = notationOf(scale);
  const [ofOne, ofHundred] = ["ratio", "percent"].map((unit) => parseQuantity(text, unit));
  if (symbol !== "" || Number.isNaN(ofOne)) return `Enter a threshold such as ${example}.`;
  return `Enter ${ofOne} if the values run to 1, or ${ofHundred} if they run to 100.`;
}

const far = 5; // times the highest value

/**
 * mayBeMistaken reports whether objectionTo depends on the values. A ratio may well exceed 1, as usage does a quota.
 * @param {number} threshold
 * @param {string} scale
 */
export function mayBeMistaken(threshold, scale) {
  if (scale === "quotient") return threshold >= far && threshold <= 100;
  return ["ratio", "fraction"].includes(scale) && threshold >= 2;
}

/**
 * objectionTo returns "" unless a ratio is far from reaching its threshold. A quotient is a ratio if it stays within 1.
 * @param {number} threshold
 * @param {string} scale
 * @param {RangeSeries[]} result the values that the rule compares
 */
export function objectionTo(threshold, scale, result) {
  if (!mayBeMistaken(threshold, scale)) return "";
  const sizes = result.flatMap(({ values = [] }) => values.map(([, value]) => Math.abs(Number(value))));
  const peak = sizes.filter(Number.isFinite).reduce((a, b) => Math.max(a, b), 0);
  const isRatio = scale !== "quotient" || (sizes.length > 0 && peak <= 1);
  if (!isRatio || threshold < far * peak) return "";
  const objection = `The threshold is ${Number((100 * threshold).toPrecision(14))} %. Check its unit.`;
  return scale === "ratio" ? objection : `${objection} For ${threshold} percent, enter ${threshold}%.`;
}
