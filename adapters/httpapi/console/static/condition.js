// @ts-check
// The fields that make a condition of an expression: a threshold in the unit of its values, and for the values of a
// chart, whether those between two evaluations count.

import { analyze } from "./analysis.js";
import { el, field, options } from "./dom.js";
import { duration } from "./format.js";
import { skeleton } from "./lexer.js";
import { notationOf, parseQuantity } from "./quantity.js";
import { operandOf, withPeaks } from "./ruleexpr.js";
import { unitOfExpression } from "./unit.js";

/**
 * @typedef {import("./analysis.js").Analysis} Analysis
 * @typedef {{ operator: string, threshold: string, peaks: boolean }} Typed
 */

const operators = [[">", "above"], [">=", "at least"], ["<", "below"], ["<=", "at most"], ["==", "equal to"],
  ["!=", "other than"]];

export class Condition {
  /**
   * @param {import("./chartrule.js").Watched | undefined} chart what the rule is made from
   * @param {Typed} typed
   */
  constructor(chart, typed = { operator: ">", threshold: "", peaks: chart !== undefined }) {
    this.chart = chart;
    this.turn = 0;
    this.operator = el("select", { name: "operator" }, options(operators, typed.operator));
    this.threshold = el("input", { name: "threshold", autocomplete: "off", value: typed.threshold });
    this.peaks = el("input", { name: "peaks", type: "checkbox", checked: typed.peaks });
    this.label = el("span");
    this.advice = el("p");
    this.saved = el("code");
    this.fields = el("fieldset", { disabled: true }, this.advice,
      el("div", { class: "row" }, field("Fire when it is", this.operator), field(this.label, this.threshold)));
    this.root = el("div", { class: "threshold", hidden: true }, this.fields,
      chart && el("label", { class: "peaks" }, this.peaks, "Also fire for a peak between two evaluations"),
      el("details", {}, el("summary", {}, "The expression that is saved"), this.saved));
  }

  /** @returns {Typed} */
  read() {
    return { operator: this.operator.value, threshold: this.threshold.value, peaks: this.peaks.checked };
  }

  /**
   * apply adapts the fields to a rule. It returns the expression to save and the unit of its values. lacking says what
   * the user has yet to enter. It throws if the node cannot analyze the expression.
   * @param {{ expr: string }} rule
   * @param {number} interval of its group, in milliseconds
   * @returns {Promise<{ expr: string, unit?: string, lacking: string }>} a recording rule has only a chart's unit
   */
  async apply(rule, interval) {
    const turn = ++this.turn;
    if (!("alert" in rule) || rule.expr === "") {
      this.root.hidden = this.fields.disabled = true;
      return { expr: rule.expr, unit: this.chartUnitFor(rule.expr), lacking: "" };
    }
    const analysis = await analyze(rule.expr);
    const unit = this.chartUnitFor(rule.expr, analysis.comparison?.expr) ?? unitOfExpression(analysis);
    const asks = !analysis.filters || (this.chart !== undefined && analysis.comparison === undefined);
    const text = asks ? this.threshold.value.trim() : "";
    const threshold = parseQuantity(text, unit);
    const needed = text !== "" || (this.chart !== undefined && !analysis.filters);
    const lacking = needed && Number.isNaN(threshold) ? `Enter a threshold such as ${notationOf(unit).example}.` : "";
    const result = { expr: this.compose(rule.expr, analysis, threshold, interval), unit, lacking };
    if (turn === this.turn) this.show(result, asks, this.adviceOn(rule.expr, analysis));
    return result;
  }

  /**
   * The chart's unit lasts while only labels and ranges are edited.
   * @param {string} expr
   * @param {string} compared the part of it that is compared with a number
   */
  chartUnitFor(expr, compared = expr) {
    const { chart } = this;
    return chart && [expr, compared].map(skeleton).includes(skeleton(chart.expr)) ? chart.unit : undefined;
  }

  /**
   * @param {string} expr
   * @param {Analysis} analysis
   * @param {number} threshold NaN for none
   * @param {number} interval
   */
  compose(expr, analysis, threshold, interval) {
    const typed = { expr: operandOf(expr, analysis), operator: this.operator.value, threshold };
    if (this.chart !== undefined && this.peaks.checked && interval > 0) {
      return withPeaks(analysis.comparison ?? typed, { interval, step: this.chart.step });
    }
    return Number.isNaN(threshold) ? expr : `${typed.expr} ${typed.operator} ${threshold}`;
  }

  /**
   * @param {string} expr
   * @param {Analysis} analysis
   */
  adviceOn(expr, { filters }) {
    if (this.chart === undefined || filters) return "Without a threshold, each series fires whenever it has a value.";
    if (this.chart.total === 0 || expr !== this.chart.expr) return "";
    return `Each value is the total of the last ${duration(this.chart.total)}, as the preview shows it. ` +
      "Without samples in that time there is no value, and no alert.";
  }

  /**
   * @param {{ expr: string, unit: string }} result
   * @param {boolean} asks whether the expression takes a threshold
   * @param {string} advice
   */
  show({ expr, unit }, asks, advice) {
    const { symbol, example } = notationOf(unit);
    this.root.hidden = !asks && this.chart === undefined;
    this.fields.hidden = this.fields.disabled = !asks;
    this.advice.textContent = advice;
    this.label.textContent = symbol === "" ? "Threshold" : `Threshold (${symbol})`;
    this.threshold.placeholder = `such as ${example}`;
    this.saved.textContent = expr;
  }
}
