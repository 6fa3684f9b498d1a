// @ts-check
// Finds the rules that an earlier console has saved in a form that can miss an alert, and writes them as today's does.

import { units } from "../base/format.js";
import { unitOfExpression } from "../base/unit.js";
import { analyzeIfValid } from "../promql/analysis.js";
import { graceIn, periodIn } from "../promql/periodcall.js";
import { parseDuration } from "../promql/ruleexpr.js";
import { announce, dialog, el } from "../widgets/dom.js";
import { ruleAddress } from "../widgets/rulelinks.js";
import { selectorPattern, writeCondition } from "./chartcondition.js";
import { addsEvents, ofOneSelector } from "./chartrule.js";
import { lateness, lookback, offsetOf } from "./lateness.js";
import { apiFolder, defaultPlace, fetchGroups, nameOf, saveRule, scheduleOf } from "./rulestore.js";
import { openCondition } from "./savedcondition.js";

/**
 * @typedef {import("./chartrule.js").Watched} Watched
 * @typedef {import("./lateness.js").Timing} Timing
 * @typedef {import("../promql/analysis.js").Comparison} Comparison
 * @typedef {{ place: { file: string, group: string }, rule: { alert?: string, expr: string, for?: string } }} Stored
 * @typedef {{ stored: Stored, expr: string, notes: string[] }} Update
 */

// The forms without a comment: the extreme of a subquery, and before that the window of the form's function.
const test = String.raw` (?<operator>[<>]=?) (?<threshold>-?[\d.]+(?:e[+-]?\d+)?)$`;
const withPeaks =
  new RegExp(String.raw`^(?<extreme>max|min)_over_time\(\((?<expr>.*)\)\[(?<range>\w+):(?<step>\d+s)\]\)${test}`, "s");
const overWindow =
  String.raw`(?:sum|min|max)(?: by \([^()]*\) )?\((?:sum|count|min|max)_over_time\((?:${selectorPattern})\[\d+s\]\)\)`;
const ofForm = new RegExp(`^(?<expr>${overWindow}(?: / ${overWindow})?)${test}`, "s");
const formStep = 5 * units.s; // divides the form's windows

/**
 * readUnmarked is openCondition for those forms. People also type the second, so it counts only in the console's file.
 * @param {Stored} stored
 * @param {Timing} timing
 * @returns {Promise<{ chart: Watched, comparison: Comparison } | undefined>}
 */
async function readUnmarked({ place, rule }, { interval }) {
  const match = withPeaks.exec(rule.expr) ?? (place.file === defaultPlace.file ? ofForm.exec(rule.expr) : null);
  if (match?.groups === undefined) return undefined;
  const { extreme, expr, range, step, operator, threshold } = match.groups;
  const isOurs = extreme === undefined || (extreme === (operator.startsWith(">") ? "max" : "min") &&
    parseDuration(range) === interval + Math.min(interval, lateness));
  const analysis = isOurs ? await analyzeIfValid(expr) : undefined;
  if (analysis === undefined) return undefined;
  const chart = {
    expr, kind: await addsEvents(expr) ? "totals" : "series", unit: unitOfExpression(analysis), total: 0,
    step: parseDuration(step) || Math.min(formStep, (analysis.range ?? Infinity) * units.s),
    monotonic: analysis.monotonic,
  };
  return { chart, comparison: { expr, operator, threshold: Number(threshold) } };
}

/**
 * asSamples returns today's chart for a rule on each series that averages or skips frequent samples, or undefined.
 * @param {Watched} chart
 * @param {Comparison} comparison
 * @returns {Watched | undefined}
 */
function asSamples(chart, { operator }) {
  const [, reducer = "", selector, range] = ofOneSelector.exec(chart.expr) ?? [];
  const hidesPeaks = reducer === "" ? chart.kind === "series" && chart.step <= units.s :
    reducer === "avg" && chart.kind === "events" && chart.offset !== undefined;
  if (selector === undefined || !hidesPeaks || !/^[<>]/.test(operator)) return undefined;
  const samples = { hold: lookback, delay: lateness, reducer, range: parseDuration(range) };
  return { ...chart, expr: selector, kind: "samples", samples };
}

/**
 * updateOf returns undefined for a rule that is up to date, or not ours.
 * @param {Stored} stored
 * @param {Timing} timing
 * @returns {Promise<Update | undefined>}
 */
export async function updateOf(stored, timing) {
  const marked = await openCondition(stored.rule.expr, timing);
  const old = marked ?? await readUnmarked(stored, timing);
  if (old === undefined) return undefined;
  const ofSamples = timing.pendingFor > 0 ? undefined : asSamples(old.chart, old.comparison);
  const chart = { ...ofSamples ?? old.chart, offset: undefined };
  const comparison = { ...old.comparison, expr: chart.expr };
  const expr = writeCondition(chart, comparison, timing);
  if (periodIn(expr) !== "") {
    const notes = ["At the group's interval, the rule can miss the end of a period. Active alerts keep their state."];
    return graceIn(stored.rule.expr) < graceIn(expr) ? { stored, expr, notes } : undefined;
  }
  const isCurrent = marked ? old.chart.offset === undefined && !ofSamples : expr.startsWith(`${stored.rule.expr} #`);
  if (isCurrent) return undefined;
  const notes = [];
  if (ofSamples) notes.push("The rule can miss a single sample beyond the threshold. The new one compares each.");
  else if (!marked) notes.push("The new expression is the one that Alert on this now writes for these values.");
  const waits = offsetOf(chart, comparison, timing) > 0;
  if (waits) {
    notes.push("Samples that arrive late can make the rule miss an alert, or fire a false one. The new expression " +
      "waits a minute for them.");
  }
  notes.push(waits && timing.interval < lateness ? "Alerts that have been active for a minute keep their state." :
    "Active alerts keep their state.");
  return { stored, expr, notes };
}

/**
 * fetchUpdates returns the updates for a file of the API, by the address of the rule.
 * @param {string} file
 * @param {AbortSignal} signal
 */
async function fetchUpdates(file, signal) {
  /** @type {Map<string, Update>} */
  const updates = new Map();
  for (const group of await fetchGroups(file, signal)) {
    const seen = new Map();
    for (const rule of group.rules) {
      const nth = seen.get(nameOf(rule)) ?? 0;
      seen.set(nameOf(rule), nth + 1);
      const timing = { ...scheduleOf(group), pendingFor: parseDuration(rule.for) };
      const update = "alert" in rule && await updateOf({ place: { file, group: group.name }, rule }, timing);
      if (update) updates.set(ruleAddress(apiFolder + file, group.name, rule.alert, nth), update);
    }
  }
  return updates;
}

/** RuleUpdates has the updates of all rules. It reads a file without any again only when its rules have changed. */
export class RuleUpdates {
  /** @type {Map<string, { version: string, updates: Map<string, Update> }>} */
  #files = new Map();

  /**
   * @param {{ file: string, rules: object[] }[]} groups as in /api/v1/rules
   * @param {AbortSignal} signal
   */
  async refresh(groups, signal) {
    const definition = ["name", "interval", "rules", "query", "duration"];
    const files = new Set(groups.map(({ file }) => file).filter((file) => file.startsWith(apiFolder)));
    await Promise.all([...files].map(async (file) => {
      const version = JSON.stringify(groups.filter((group) => group.file === file), definition);
      const known = this.#files.get(file);
      // An update must replace the rule as it is now, with its annotations.
      if (known?.version === version && known.updates.size === 0) return;
      this.#files.set(file, { version, updates: await fetchUpdates(file.slice(apiFolder.length), signal) });
    }));
  }

  /**
   * @param {string} file
   * @param {string} address
   */
  of(file, address) {
    return this.#files.get(file)?.updates.get(address);
  }
}

/**
 * confirmUpdate shows both expressions, and saves the new one if the user agrees.
 * @param {Update} update
 * @param {() => void} onSaved
 * @param {AbortSignal} signal
 */
export function confirmUpdate({ stored, expr, notes }, onSaved, signal) {
  const { place, rule } = stored;
  const onSubmit = async () => {
    await saveRule(stored, place, { ...rule, expr });
    announce(`Updated ${rule.alert}`);
    onSaved();
  };
  const { close } = dialog({ title: `Update ${rule.alert}?`, action: "Save the new expression", onSubmit },
    el("p", {}, notes.join(" ")),
    el("p", { class: "soft" }, "Current expression"), el("pre", {}, el("code", {}, rule.expr)),
    el("p", { class: "soft" }, "New expression"), el("pre", {}, el("code", {}, expr)));
  signal.addEventListener("abort", close);
}
