// @ts-check
// The fields for the operator and the threshold of a rule, in the unit of its values. They complete an expression that
// has no condition, and mirror the comparison at the end of one that has.

import { duration } from "../base/format.js";
import { notationOf, parseQuantity, writeQuantity } from "../base/quantity.js";
import { unitOfExpression } from "../base/unit.js";
import { analyze } from "../promql/analysis.js";
import { splitJoins } from "../promql/joins.js";
import { skeleton } from "../promql/lexer.js";
import { promptFor, scaleOf } from "../promql/percentage.js";
import { graceIn, periodIn, periods, withoutCalendar } from "../promql/periodcall.js";
import { operandOf, parseDuration, withComparison } from "../promql/ruleexpr.js";
import { el, field, options } from "../widgets/dom.js";
import { isEventTotal, writeCondition } from "./chartcondition.js";
import { latenessWarning, offsetOf } from "./lateness.js";
import { PeriodChoice } from "./periodchoice.js";
import { operators, summaryOf, updateSummary } from "./rulesummary.js";

/**
 * @typedef {import("../promql/analysis.js").Analysis} Analysis
 * @typedef {import("../promql/analysis.js").Comparison} Comparison
 * @typedef {{ expr: string, for?: string, annotations?: Record<string, string> }} Rule
 * @typedef {object} Typed
 * @property {string} operator
 * @property {string} threshold
 * @property {string} [over] the choice between a period and a sliding range
 * @property {import("./rulesummary.js").Summary} summary the last one that was proposed
 * @typedef {object} Outcome
 * @property {string} expr to save
 * @property {Comparison} comparison as the fields have it
 * @property {boolean} isNeeded whether the rule cannot do without a threshold
 * @property {string} [advice] undefined if the expression takes no threshold
 * @property {number} [offset] in milliseconds, if the expression is written from a chart
 * @typedef {{ interval: number, queryOffset: number }} Schedule of a group, in milliseconds
 */

/** @param {string} expr as it is saved */
function adviceOnPeriod(expr) {
  const { noun } = periods[periodIn(expr)];
  const grace = graceIn(expr);
  const ending = grace > 0 ?
    `Each ${noun} has its own alert, which stays for ${duration(grace)} after its end so that late samples count.` :
    `Without "grace=3m" in aggregate(), the rule misses what happens after the last evaluation of a ${noun}.`;
  return `Each value covers its ${noun} from the start. ${ending}`;
}

export class Condition {
  /**
   * @param {import("./chartrule.js").Watched | undefined} chart what the rule is made from
   * @param {(name: string, change: (text: string) => string) => void} edit changes another field of the form
   * @param {Typed} typed
   */
  constructor(chart, edit, typed = { operator: ">", threshold: "", summary: { text: "", ending: "" } }) {
    this.chart = chart;
    this.edit = edit;
    this.summary = typed.summary;
    this.leads = false; // the fields were edited after the expression
    this.mirrors = false;
    this.operator = el("select", { name: "operator" }, options(Object.entries(operators), typed.operator));
    this.threshold = el("input", { name: "threshold", autocomplete: "off", value: typed.threshold });
    this.choice = chart?.variants && new PeriodChoice(chart.variants);
    this.label = el("span", {}, "Threshold");
    this.advice = el("p");
    this.number = el("p", { class: "soft number" });
    this.delay = el("p", { class: "soft number", hidden: chart === undefined });
    this.saved = el("code");
    this.fields = el("fieldset", { disabled: true }, this.advice,
      el("div", { class: "row" }, field("Fire when it is", this.operator), field(this.label, this.threshold)),
      this.choice?.root, this.number, this.delay);
    this.root = el("div", { class: "threshold" },
      (chart?.warnings ?? []).map((text) => el("p", { class: "alarm" }, text)), this.fields,
      el("details", {}, el("summary", {}, "The expression that is saved"), this.saved));
  }

  /** @returns {Typed} */
  read() {
    const over = this.choice?.select.value;
    return { operator: this.operator.value, threshold: this.threshold.value, over, summary: this.summary };
  }

  /** @param {string} name of the field that the user has changed */
  noteInput(name) {
    if (["expr", "operator", "threshold"].includes(name)) this.leads = name !== "expr";
    if (name === "expr") this.choice?.followExpression();
  }

  /**
   * apply adapts the fields to a rule. It returns the expression to save, the unit of its values, and the threshold
   * with its scale. lacking says what the user has yet to enter. It throws if the node cannot analyze the expression.
   * @param {() => Rule} readRule
   * @param {Schedule} schedule
   * @returns {Promise<{ expr: string, unit?: string, scale?: string, threshold?: number, lacking: string,
   *   warning?: string }>} a recording rule has only a chart's unit
   */
  async apply(readRule, schedule) {
    this.applyChoice(readRule().expr);
    const typed = readRule().expr;
    const values = this.chartOf(typed) ? splitJoins(typed).plain : typed; // a join is no condition
    const analysis = typed !== "" && "alert" in readRule() ? await analyze(values) : undefined;
    const rule = readRule();
    if (rule.expr !== typed) return this.apply(readRule, schedule);
    this.root.hidden = !("alert" in rule);
    if (this.root.hidden || analysis === undefined) {
      this.show("", "", NaN, undefined);
      return { expr: typed, unit: this.chartOf(typed)?.unit, lacking: "" };
    }
    const unit = this.unitOf(rule, analysis);
    // The summary of a chart's ratio says nothing about an expression that has been edited since.
    const scale = scaleOf(this.chart?.unit === "ratio" ? { expr: typed } : rule, analysis, unit);
    if (this.mirrors && !analysis.comparison && !this.leads) this.threshold.value = ""; // it went with the comparison
    this.mirrors = analysis.comparison !== undefined;
    const { expr, comparison, isNeeded, advice, offset } = analysis.comparison ?
      this.mirror(typed, analysis.comparison, scale) : this.complete(rule, analysis, scale, schedule);
    const { threshold } = comparison;
    this.show(expr, scale, threshold, advice);
    this.delay.textContent = offset ? `It waits ${duration(offset)} for samples that arrive late.` : "";
    if (this.chart !== undefined) this.propose(summaryOf(comparison, unit));
    const lacks = isNeeded && Number.isNaN(threshold);
    const warning = offset === undefined ? latenessWarning(typed, analysis, schedule.queryOffset) : "";
    return { expr, unit, scale, threshold, warning, lacking: lacks ? promptFor(this.threshold.value, scale) : "" };
  }

  /** @param {string} expr */
  applyChoice(expr) {
    if (this.choice === undefined) return;
    this.choice.root.hidden = this.chartOf(expr) === undefined;
    const chosen = this.choice.root.hidden ? expr : this.choice.apply(expr, this.operator.value);
    this.edit("expr", () => chosen);
  }

  /**
   * An expression is the chart's while only its labels, groups, ranges, time zone and billing cycle are edited.
   * @param {string} expr
   */
  chartOf(expr) {
    const shape = (/** @type {string} */ text) =>
      skeleton(withoutCalendar(text).replace(/^(\w+)\s+by\s*\([^()]*\)/, "$1"));
    const own = this.chart ? [this.chart.expr, ...Object.values(this.chart.variants ?? {})] : [];
    return own.some((text) => shape(text) === shape(expr)) ? this.chart : undefined;
  }

  /**
   * @param {Rule} rule
   * @param {Analysis} analysis
   */
  unitOf({ expr }, analysis) {
    const chart = this.chartOf(expr) ?? this.chartOf(analysis.comparison?.expr ?? expr);
    return chart?.unit ?? unitOfExpression(analysis);
  }

  /**
   * mirror keeps the fields equal to the comparison in an expression.
   * @param {string} typed
   * @param {Comparison} written
   * @param {string} unit
   * @returns {Outcome}
   */
  mirror(typed, written, unit) {
    const isEditable = withComparison(typed, written) !== undefined;
    if (!this.leads || !isEditable) {
      this.operator.value = written.operator;
      const text = writeQuantity(written.threshold, unit);
      if (this.threshold.value !== text) this.threshold.value = text;
      return { expr: typed, comparison: written, isNeeded: false, advice: isEditable ? "" : undefined };
    }
    const threshold = parseQuantity(this.threshold.value, unit);
    const comparison = { ...written, operator: this.operator.value, threshold };
    const expr = (!Number.isNaN(threshold) && withComparison(typed, comparison)) || typed;
    this.edit("expr", () => expr);
    return { expr, comparison, isNeeded: true, advice: "" };
  }

  /**
   * complete adds the fields' comparison to an expression that has none.
   * @param {Rule} rule
   * @param {Analysis} analysis
   * @param {string} unit
   * @param {Schedule} schedule
   * @returns {Outcome}
   */
  complete(rule, analysis, unit, schedule) {
    const chart = this.chartOf(rule.expr);
    const asks = !analysis.filters || chart !== undefined;
    if (!asks) this.threshold.value = "";
    const text = this.threshold.value.trim();
    const operand = chart?.isOperand && rule.expr === chart.expr ? rule.expr : operandOf(rule.expr, analysis);
    const comparison = { expr: operand, operator: this.operator.value, threshold: parseQuantity(text, unit) };
    const isNeeded = text !== "" || (this.chart !== undefined && !analysis.filters);
    let { expr } = rule;
    let offset;
    if (chart && isNeeded && schedule.interval > 0) {
      const timing = { ...schedule, pendingFor: parseDuration(rule.for) };
      offset = chart.offset ?? offsetOf({ ...chart, monotonic: analysis.monotonic }, comparison, timing);
      expr = writeCondition({ ...chart, offset }, comparison, timing);
    } else if (!Number.isNaN(comparison.threshold)) {
      expr = `${operand} ${comparison.operator} ${comparison.threshold}`;
    }
    if (asks && periodIn(expr) !== "") return { expr, comparison, isNeeded, offset, advice: adviceOnPeriod(expr) };
    return { expr, comparison, isNeeded, offset, advice: asks ? this.adviceOn(rule.expr, analysis) : undefined };
  }

  /** @param {import("./rulesummary.js").Summary} summary */
  propose(summary) {
    this.edit("summary", (text) => updateSummary(text, this.summary, summary));
    this.summary = summary;
  }

  /**
   * @param {string} expr
   * @param {Analysis} analysis
   */
  adviceOn(expr, { filters }) {
    if (this.chart === undefined || filters) return "Without a threshold, each series fires whenever it has a value.";
    if (this.chart.kind === "totals" && !(this.chartOf(expr) && isEventTotal(splitJoins(expr).plain))) {
      return "Unlike the chart's expression, this one does not become 0 when the events stop.";
    }
    if (this.chart.samples !== undefined) {
      if (!this.chartOf(expr)) {
        return "Unlike the chart's expression, this one is compared as it is written, and only at each evaluation.";
      }
      const { hold, delay, reducer, range } = this.chart.samples;
      const lasting = reducer === "avg" ? `averages of ${duration(range)}` : "the latest value";
      return `A single sample above or below the threshold fires, if it arrives within ${duration(delay)} of its ` +
        `timestamp. The last sample counts for ${duration(hold)}. With Pending for, the rule compares ${lasting}.`;
    }
    if (this.chart.total === 0 || expr !== (this.chart.variants?.sliding ?? this.chart.expr)) return "";
    const empty = this.chart.kind === "totals" ? "it is 0 for each group of the last day" : "there is no alert";
    return `Each value is the total of the last ${duration(this.chart.total)}. Without samples in that time, ${empty}.`;
  }

  /**
   * @param {string} expr
   * @param {string} unit
   * @param {number} threshold
   * @param {string | undefined} advice
   */
  show(expr, unit, threshold, advice) {
    const { symbol, example } = notationOf(unit);
    this.fields.disabled = advice === undefined;
    this.advice.textContent = advice ?? "";
    this.label.textContent = symbol === "" ? "Threshold" : `Threshold (${symbol})`;
    this.threshold.placeholder = `such as ${example}`;
    this.number.textContent = Number.isNaN(threshold) ? "" : `The rule compares with ${threshold}.`;
    this.saved.textContent = expr;
  }
}
