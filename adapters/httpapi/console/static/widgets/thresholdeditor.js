// @ts-check
// The fields for the thresholds of a chart. Their values are typed in the chart's unit, such as 90 % or 1.5 GiB.

import { request, url } from "../base/api.js";
import { notationOf, parseQuantity, writeQuantity } from "../base/quantity.js";
import { unitOf } from "../base/unit.js";
import { objectionTo, scaleOf } from "../promql/percentage.js";
import { analyzeQuery } from "../query/queryanalysis.js";
import { iso } from "../query/range.js";
import { endOf } from "../query/request.js";
import { withSpacing } from "../query/spacing.js";
import { levels, parseThresholds, writeThresholds } from "../query/thresholds.js";
import { expandInstant } from "../query/sources/promql.js";
import { dialog, el, options } from "./dom.js";

/**
 * @typedef {import("../query/thresholds.js").Step & { text: string }} Draft of a step, whose from is NaN until it is
 *   valid
 */

/**
 * @typedef {object} Scale
 * @property {string} unit a notation of quantity.js
 * @property {RangeSeries[]} [peak] of a quotient, which tells whether it is a ratio
 */

/**
 * fetchScale returns how the thresholds of a query are typed.
 * @param {Query} query
 * @returns {Promise<Scale>}
 */
export async function fetchScale(query) {
  const analysis = await analyzeQuery(query).catch(() => undefined);
  const unit = scaleOf({ expr: query.promql }, analysis ?? {}, unitOf(query, analysis));
  return { unit, peak: unit === "quotient" ? await fetchPeak(query).catch(() => undefined) : undefined };
}

/** @param {Query} query */
async function fetchPeak(query) {
  const promql = expandInstant(await withSpacing(query));
  const parameters = { query: `max(abs(${promql}\n) < Inf)`, time: iso(endOf(query)) };
  /** @type {{ data: { result: { value: [number, string] }[] } }} */
  const { data } = await request(url("/api/v1/query", Object.entries(parameters)), { deadline: 5 });
  return data.result.map(({ value }) => ({ metric: {}, values: [value] }));
}

/**
 * editThresholds opens a dialog for those of a chart.
 * @param {Query} chart
 * @param {(thresholds: string) => void} apply
 */
export async function editThresholds(chart, apply) {
  const editor = new ThresholdEditor(chart.thresholds, await fetchScale(chart));
  dialog({ title: "Thresholds", action: "Apply", onSubmit: () => apply(editor.read()) },
    el("p", {}, "A threshold is a line in a chart, and marks the values of a stat or a table."), editor.root);
  if (chart.thresholds === "") editor.add();
}

/** Its root fires change events. */
export class ThresholdEditor {
  root = el("div", { class: "thresholds", role: "group", "aria-label": "Thresholds" });
  #base;
  /** @type {Draft[]} */
  #drafts;
  #unit;
  #peak;
  #objection = el("p", { class: "alarm", role: "status" });

  /**
   * @param {string} thresholds as in a URL
   * @param {Scale} scale
   */
  constructor(thresholds, { unit, peak }) {
    const { base, steps } = parseThresholds(thresholds);
    this.#unit = unit;
    this.#peak = peak;
    this.#base = { level: base };
    this.#drafts = steps.map((step) => ({ ...step, text: writeQuantity(step.from, unit) }));
    this.fill();
  }

  /** read returns the thresholds as in a URL, without empty rows. It throws if a value is invalid. */
  read() {
    const steps = this.#drafts.filter(({ text }) => text !== "");
    const invalid = steps.find(({ from }) => Number.isNaN(from));
    const { example } = notationOf(this.#unit);
    if (invalid) throw new Error(`Write the threshold ${invalid.text} in a form such as ${example}.`);
    const repeated = steps.find((step) => steps.some((other) => other !== step && other.from === step.from));
    if (repeated) throw new Error(`There are two thresholds at ${repeated.text}.`);
    return writeThresholds({ base: this.#base.level, steps });
  }

  /**
   * setScale shows the same values in another unit, and reads again what was invalid in the previous one.
   * @param {Scale} scale
   */
  setScale({ unit, peak }) {
    this.#peak = peak;
    this.showObjection();
    if (unit === this.#unit) return;
    this.#unit = unit;
    const inputs = this.root.querySelectorAll("input");
    this.#drafts.forEach((draft, i) => {
      if (Number.isNaN(draft.from)) draft.from = parseValue(draft.text, unit);
      this.showValue(draft, inputs[i]);
    });
  }

  showObjection() {
    const objection = this.#drafts.map(({ from }) => objectionTo(from, "quotient", this.#peak ?? [])).find(Boolean);
    this.#objection.textContent = objection ?? "";
    this.#objection.hidden = objection === undefined;
  }

  add() {
    this.#drafts.push({ from: NaN, text: "", level: this.#drafts.length === 0 ? "warning" : "critical" });
    this.fill();
    [...this.root.querySelectorAll("input")].at(-1).focus();
  }

  /** @param {Draft} draft */
  remove(draft) {
    this.#drafts = this.#drafts.filter((other) => other !== draft);
    if (this.#drafts.length === 0) this.#base.level = "none";
    this.fill();
    this.root.lastChild.focus();
    this.root.dispatchEvent(new Event("change", { bubbles: true }));
  }

  fill() {
    const lowest = el("div", {}, el("span", { class: "lowest" }, "The lowest values"),
      levelSelect(this.#base, { name: "level-0", "aria-label": "Level of the lowest values" }));
    lowest.hidden = this.#drafts.length === 0 && this.#base.level === "none";
    this.root.replaceChildren(lowest, ...this.#drafts.map((draft, i) => this.row(draft, i + 1)), this.#objection,
      el("button", { type: "button", class: "quiet", onclick: () => this.add() }, "Add a threshold"));
    this.showObjection();
  }

  /**
   * @param {Draft} draft
   * @param {number} n
   */
  row(draft, n) {
    const input = el("input", { name: `threshold-${n}`, "aria-label": `Threshold ${n}`, autocomplete: "off" });
    input.addEventListener("input", () => {
      draft.text = input.value.trim();
      draft.from = parseValue(draft.text, this.#unit);
      this.showObjection();
    });
    input.addEventListener("change", () => this.showValue(draft, input));
    this.showValue(draft, input);
    const onclick = () => this.remove(draft);
    return el("div", {}, el("span", {}, "From"), input,
      levelSelect(draft, { name: `level-${n}`, "aria-label": `Level of threshold ${n}` }),
      el("button", { type: "button", class: "quiet", onclick, "aria-label": `Remove threshold ${n}` }, "×"));
  }

  /**
   * showValue writes a value with its unit, which shows how a bare number was read.
   * @param {Draft} draft
   * @param {HTMLInputElement} input
   */
  showValue(draft, input) {
    if (!Number.isNaN(draft.from)) draft.text = writeQuantity(draft.from, this.#unit);
    input.value = draft.text;
    input.placeholder = `such as ${notationOf(this.#unit).example}`;
  }
}

/**
 * parseValue is parseQuantity, but NaN for a ratio such as 0.8, which may mean 80 % or 0.8 %.
 * @param {string} text
 * @param {string} unit
 */
function parseValue(text, unit) {
  const size = Math.abs(Number(text));
  return unit === "ratio" && size > 0 && size <= 1 ? NaN : parseQuantity(text, unit);
}

/**
 * @param {{ level: string }} draft
 * @param {Record<string, string>} attributes
 */
function levelSelect(draft, attributes) {
  const choices = levels.map((level) => [level, level === "none" ? "not marked" : level]);
  const select = el("select", { ...attributes, "data-level": draft.level }, options(choices, draft.level));
  select.addEventListener("change", () => {
    draft.level = select.value;
    select.dataset.level = select.value;
  });
  return select;
}
