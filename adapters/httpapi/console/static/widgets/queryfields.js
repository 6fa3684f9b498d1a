// @ts-check
// The fields of one query, in the form, in PromQL or in SQL. Explore and the editor of a panel share them.

import { unitChoices } from "../base/unit.js";
import { readFilter } from "../promql/filter.js";
import { periods } from "../promql/periodcall.js";
import { groupedFunctions, isTimeWeighted, isTotal, newFunction } from "../query/functions.js";
import { filterProblem } from "../query/problem.js";
import { functionFor, functions, hasRange } from "../query/query.js";
import { reducerOf } from "../query/reduce.js";
import { complete } from "./complete.js";
import { el, field, options } from "./dom.js";
import { promqlEditor } from "./editor.js";
import { holdQuestion, withHolds } from "./hold.js";

/**
 * @typedef {import("./suggest.js").Suggestions} Suggestions
 * @typedef {(query: Query) => void} Go gets the edited query
 * @typedef {{ target: HTMLInputElement }} Change
 * @typedef {{ suggestions: Suggestions, go: Go, nameOf: (name: string) => string }} Context
 */

const periodChoices =
  [["", "each window"], ...Object.entries(periods).map(([period, { noun }]) => [period, `the ${noun} so far`])];

/**
 * nameIn numbers the controls of later queries, since names are unique in the page.
 * @type {(i: number) => (name: string) => string}
 */
export const nameIn = (i) => (name) => (i === 0 ? name : `${name}-${i + 1}`);

/**
 * queryFields returns the fields of a chart's query i. They read the query when they are used, so the caller may
 * change it in place.
 * @param {Query} query
 * @param {number} i
 * @param {{ tabs: Element[], suggestions: Suggestions, go: Go, remove: false | (() => void) }} options
 */
export function queryFields(query, i, { tabs, suggestions, go, remove }) {
  const context = { suggestions, go, nameOf: nameIn(i) };
  const onchange = (/** @type {Change} */ { target }) => go({ ...query, unit: target.value });
  const unit = el("select", { name: context.nameOf("unit"), onchange },
    options([["", "auto"], ...unitChoices], query.unit));
  const isForm = query.mode === "form";
  return el("div", { class: "parts", role: "group", "aria-label": `Query ${i + 1}`, "data-part": i },
    el("div", { class: "tabs", role: "group", "aria-label": "Query language" }, tabs),
    isForm ? formFields(query, context) : textFields(query, context),
    part("unit", "Unit", unit),
    remove && el("button", {
      type: "button", class: "quiet remove", onclick: remove, "aria-label": `Remove query ${i + 1}`,
      title: "Remove this query",
    }, "×"),
    isForm && about(query.metric, suggestions),
    isForm && query.filters.length > 0 && chips(query, go),
    settingChips(query, go));
}

/**
 * @param {Query} query
 * @param {Context} context
 */
function formFields(query, { suggestions, go: open, nameOf }) {
  /** @type {Go} the editors start from the new query */
  const go = (next) => open({ ...next, promql: "", sql: "", period: isTotal(next) ? next.period : "" });
  /** @type {(name: "metric" | "by" | "hold" | "part" | "of", properties: object) => HTMLInputElement} */
  const input = (name, properties) => {
    const onchange = (/** @type {Change} */ { target }) => go({ ...query, [name]: target.value.trim() });
    return el("input", { name: nameOf(name), value: query[name], onchange, ...properties });
  };
  const usualFunction = (/** @type {string} */ metric) => functionFor(metric, suggestions.typeOf(metric));
  const chooseMetric = (/** @type {Change} */ { target: { value } }) => {
    const metric = value.trim();
    const usual = [usualFunction(query.metric), functionFor(query.metric)];
    const isUsual = [...usual, ...usual.map((agg) => groupedFunctions.get(agg)), "avg"].includes(query.agg) ||
      query.agg.startsWith("series_p");
    go({ ...query, metric, ...newFunction(isUsual ? usualFunction(metric) : query.agg) });
  };
  const chooseFunction = (/** @type {Change} */ { target: { value } }) =>
    go({ ...query, ...newFunction(value), by: groupedFunctions.has(value) ? "" : query.by });
  const choosePeriod = (/** @type {Change} */ { target: { value } }) =>
    go({ ...query, period: value, from: value === "" || hasRange(query) ? query.from : periods[value].from });
  const period = el("select", { name: nameOf("total"), onchange: choosePeriod }, options(periodChoices, query.period));
  const metric = input("metric", { placeholder: "metric", onchange: chooseMetric });
  const agg = el("select", { name: nameOf("agg"), onchange: chooseFunction }, options(functions, query.agg));
  const hold = input("hold", { placeholder: "not set" });
  const filter = el("input", {
    name: nameOf("filter"), placeholder: "tag=value", onchange: () => addFilter(filter, query, go),
  });
  const condition = input("part", {
    placeholder: "status=~5.. or value>500", onchange: () => setPart(condition, query, go),
  });
  /** @type {(list: "groups" | "filters") => (before: string) => Promise<object>} */
  const ofMetric = (list) => (before) => suggestions[list](query.metric)(before);
  return [
    part("metric", "Metric", complete(metric, suggestions.metrics())),
    part("function", "Function", agg),
    isTotal(query) && part("period", "Total of", period),
    isTimeWeighted(query) && part("hold", "Hold", withHolds(hold)),
    query.agg === "share" && part("where", "Part", complete(condition, ofMetric("filters"))),
    query.agg === "count_distinct" &&
      part("by", "Of", complete(input("of", { placeholder: "counted tag" }), ofMetric("groups"))),
    part("by", "By", complete(input("by", { placeholder: "by tag" }), ofMetric("groups"))),
    part("where", "Where", complete(filter, ofMetric("filters"))),
    isTimeWeighted(query) && query.hold === "" && holdQuestion(hold),
  ];
}

/**
 * about is the line with the type and the help text of a metric.
 * @param {string} metric
 * @param {Suggestions} suggestions
 */
function about(metric, suggestions) {
  const line = el("p", { class: "soft about-metric" });
  suggestions.loadMetadata().then(() => {
    const text = suggestions.describe(metric);
    if (text !== "") line.append(el("span", { title: text }, text));
  });
  return line;
}

/**
 * chips are the filters, each of which a click removes.
 * @param {Query} query
 * @param {Go} go
 */
function chips(query, go) {
  const remove = (/** @type {string} */ filter) =>
    go({ ...query, promql: "", sql: "", filters: query.filters.filter((other) => other !== filter) });
  return el("div", { class: "chips" }, query.filters.map((filter) =>
    el("button", { type: "button", onclick: () => remove(filter), "aria-label": `Remove ${filter}` }, filter, " ×")));
}

/**
 * The settings that change the values of a query or their texts, and have no field. Most come from an import.
 * @type {[keyof Query, (query: Query) => string | undefined][]}
 */
const settingLabels = [
  ["mappings", () => "value mappings"],
  ["reduce", (query) => reducerOf(query) && `${reducerOf(query)?.label || "last value"} of the time range`],
  ["step", ({ step }) => `minimum step ${step}`],
  ["mirror", () => "below the axis"],
  ["unstacked", () => "not stacked"],
  ["parameters", ({ mode, parameters }) => (mode === "sql" ? `parameters ${parameters}` : undefined)],
];

/**
 * @param {Query} query
 * @param {Go} go
 */
function settingChips(query, go) {
  const buttons = settingLabels.map(([name, labelOf]) => {
    const label = query[name] !== "" && labelOf(query);
    const onclick = () => go({ ...query, [name]: "" });
    return label && el("button", { type: "button", onclick, "aria-label": `Remove the setting ${label}` }, label, " ×");
  });
  return buttons.some(Boolean) && el("div", { class: "chips" }, buttons);
}

/**
 * @param {string} kind
 * @param {string} label
 * @param {Element} control
 */
function part(kind, label, control) {
  const labelled = field(label, control);
  labelled.classList.add(kind);
  return labelled;
}

/**
 * @param {HTMLInputElement} input
 * @param {Query} query
 * @param {Go} go
 */
function addFilter(input, query, go) {
  const next = { ...query, filters: [...query.filters, input.value.trim()] };
  if (hasCondition(input, filterProblem(next))) go(next);
}

/** @type {typeof addFilter} */
function setPart(input, query, go) {
  if (hasCondition(input) || input.value === "") go({ ...query, part: input.value.trim() });
}

/**
 * hasCondition reports whether an input has a whole condition. It shows why a text is none, but waits for the rest
 * while only the tag is there.
 * @param {HTMLInputElement} input
 * @param {string} problem of the query with this condition
 */
function hasCondition(input, problem = "") {
  const { filter, expected } = readFilter(input.value);
  const [, unquoted] = /^["'](.*)["']$/.exec(filter?.value ?? "") ?? [];
  let rejection = filter === undefined ? `Write ${expected}` : problem;
  if (unquoted !== undefined) rejection = `Write ${filter?.key}${filter?.comparison}${unquoted}, without quotes`;
  input.setCustomValidity(input.value === "" ? "" : rejection);
  if (!input.reportValidity() || filter === undefined) return false;
  if (filter.value === "") input.dispatchEvent(new Event("input"));
  return filter.value !== "";
}

const editors = {
  promql: { create: promqlEditor, label: "Expression", runKey: "Enter" },
  sql: { create: sqlEditor, label: "Statement, with $from, $to, $window and $bucket", runKey: "Ctrl+Enter" },
};

/**
 * textFields has the editor for PromQL or SQL. The query runs when the field loses the focus, on Enter in PromQL, and
 * on Ctrl+Enter in SQL, where Enter starts a new line.
 * @param {Query} query
 * @param {Context} context
 */
function textFields(query, { suggestions, go, nameOf }) {
  const mode = query.mode === "sql" ? "sql" : "promql";
  const run = () => go({ ...query, [mode]: input.value.trim() });
  const { create, label, runKey } = editors[mode];
  const editor = create({ name: nameOf(mode), value: query[mode], suggestions, onRun: run });
  const input = editor.querySelector("textarea");
  const initial = input.value.trim(); // with the line breaks of a textarea
  input.addEventListener("blur", () => {
    const windowLeft = document.activeElement === input; // to copy the rest of the query, perhaps
    if (!windowLeft && input.value.trim() !== initial) run();
  });
  return [
    part("expression", label, editor),
    el("button", { type: "button", class: "run", onclick: run, title: runKey }, "Run"),
  ];
}

/** @param {{ name: string, value: string, suggestions: Suggestions, onRun: () => void }} options */
function sqlEditor({ name, value, suggestions, onRun }) {
  const placeholder = "SELECT time, value FROM cpu_usage WHERE time BETWEEN $from AND $to";
  const editor = complete(el("textarea", { name, placeholder, rows: 5, class: "sql" }, value), suggestions.sql());
  editor.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
    if (event.key === "Enter" && !event.defaultPrevented && (event.ctrlKey || event.metaKey)) onRun();
  });
  return editor;
}
