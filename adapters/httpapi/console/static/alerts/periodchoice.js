// @ts-check
// The choice whether a rule covers the calendar period of its chart, or a sliding range of that length.

import { periodIn, periods, zoneIn } from "../promql/periodcall.js";
import { el, field, options } from "../widgets/dom.js";
import { addsUp, inPeriodOf, withoutPeriod } from "./chartcondition.js";

export class PeriodChoice {
  /** @type {boolean | undefined} undefined while the expression decides */
  #prefersPeriod;

  /** @param {import("./chartrule.js").Variants} variants */
  constructor(variants) {
    this.variants = variants;
    const { noun, sliding } = periods[periodIn(variants.period)];
    const onchange = () => {
      this.#prefersPeriod = this.select.value === "period";
    };
    this.select = el("select", { name: "over", onchange },
      options([["period", `the ${noun} so far (${zoneIn(variants.period)})`], ["sliding", `the last ${sliding}`]]));
    this.root = field("Over", this.select);
  }

  /** followExpression is for when the user has edited the expression. */
  followExpression() {
    this.#prefersPeriod = undefined;
  }

  /**
   * apply returns the variant of an expression that is chosen. A total is low whenever a period begins, so only "above"
   * can watch its period.
   * @param {string} expr one of the variants, perhaps with other labels
   * @param {string} operator
   */
  apply(expr, operator) {
    const { period, sliding } = this.variants;
    const hasPeriod = periodIn(expr) !== "";
    const allowsPeriod = operator.startsWith(">") || !addsUp(period);
    this.#prefersPeriod ??= hasPeriod;
    const wantsPeriod = allowsPeriod && this.#prefersPeriod;
    let chosen = expr;
    if (wantsPeriod && !hasPeriod) chosen = expr === sliding ? period : inPeriodOf(expr, period) ?? expr;
    if (!wantsPeriod && hasPeriod) chosen = expr === period ? sliding : withoutPeriod(expr);
    this.select.options[0].disabled = !allowsPeriod;
    this.select.value = periodIn(chosen) === "" ? "sliding" : "period";
    return chosen;
  }
}
