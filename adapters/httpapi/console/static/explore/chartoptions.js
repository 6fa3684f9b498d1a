// @ts-check
// The fields of Explore that are rarely needed, and the button Options that reveals them.

import { localZone, preferZone, useZone, zoneName, zones } from "../base/zone.js";
import { isAggregate } from "../query/functions.js";
import { languageOf } from "../query/languages.js";
import { decimalsChoices, statLookOf, statLooks, statLooksFor, tops } from "../query/look.js";
import { queries, together } from "../query/query.js";
import { parseThresholds } from "../query/thresholds.js";
import { complete } from "../widgets/complete.js";
import { el, field, options } from "../widgets/dom.js";
import { editThresholds } from "../widgets/thresholdeditor.js";
import { dayFormat, dayFormats, setDayFormat } from "../chart/csv.js";

/**
 * @typedef {(chart: Query) => void} Go opens another chart
 * @typedef {{ target: HTMLInputElement }} Change
 */

/** @type {(label: string, count: number) => string} */
const withCount = (label, count) => (count === 0 ? label : `${label} (${count})`);

/**
 * optionsButton counts the hidden fields that have a value, so that their effect is no surprise.
 * @param {Query} chart
 * @param {{ expanded: boolean }} disclosure
 */
export function optionsButton(chart, disclosure) {
  const { top, axis, min, max, thresholds, bar, decimals } = chart;
  const ofQueries = queries(chart).flatMap(({ legend, levels }) => [legend, levels]);
  const values = [top, axis, min, max, thresholds, bar, decimals, ...ofQueries];
  const button = el("button", { type: "button", name: "options", class: "quiet" },
    withCount("Options", values.filter(Boolean).length));
  button.ariaExpanded = disclosure.expanded;
  button.addEventListener("click", () => {
    disclosure.expanded = !disclosure.expanded;
    button.ariaExpanded = disclosure.expanded;
  });
  return button;
}

/**
 * @param {Query} chart
 * @param {Go} go
 */
export function optionFields(chart, go) {
  const isChart = chart.view === "";
  const select = (/** @type {"top" | "axis"} */ name, /** @type {unknown[]} */ choices) =>
    el("select", { name, onchange: (/** @type {Change} */ { target }) => go({ ...chart, [name]: target.value }) },
      options(choices, chart[name]));
  const days = el("select", { name: "days" }, options(dayFormats, dayFormat()));
  days.addEventListener("change", () => setDayFormat(days.value));
  const onclick = () => editThresholds(chart, (thresholds) => go({ ...chart, thresholds }));
  return el("div", { class: "parts presentation" },
    field("Zone", zoneInput(chart, go)),
    legendFields(chart, go),
    (isChart || queries(chart).some(isAggregate)) && field("Series", select("top", topChoices(chart))),
    field("Decimals", decimalsSelect(chart, go)),
    chart.view === "stat" && field("Style", statLookSelect(chart, go)),
    isChart && field("Axis", select("axis", [["", "linear"], "log"])),
    (isChart || chart.bar !== "") && [
      field("Axis min", limitInput(chart, "min", go)), field("Axis max", limitInput(chart, "max", go)),
    ],
    field("Days in CSV", days),
    el("button", { type: "button", name: "thresholds", class: "quiet", onclick },
      withCount("Thresholds", parseThresholds(chart.thresholds).steps.length)),
    !isChart && levelsButtons(chart, go));
}

/**
 * @param {Query} chart
 * @param {Go} go
 */
function decimalsSelect(chart, go) {
  const onchange = (/** @type {Change} */ { target }) =>
    go(together(queries(chart).map((query) => ({ ...query, decimals: target.value }))));
  return el("select", { name: "decimals", onchange }, options(decimalsChoices, chart.decimals));
}

/**
 * @param {Query} chart
 * @param {Go} go
 */
function statLookSelect(chart, go) {
  const onchange = (/** @type {Change} */ { target }) => go({ ...chart, ...statLooks[target.value] });
  const offered = statLooksFor(queries(chart));
  const chosen = offered.includes(statLookOf(chart)) ? statLookOf(chart) : "ranking";
  return el("select", { name: "statLook", onchange }, options(offered, chosen));
}

/**
 * levelsButtons edit the thresholds of the queries that have their own.
 * @param {Query} chart
 * @param {Go} go
 */
function levelsButtons(chart, go) {
  const all = queries(chart);
  return all.map((query, i) => {
    const onclick = () => editThresholds({ ...query, thresholds: query.levels },
      (levels) => go(together(all.map((one) => (one === query ? { ...one, levels } : one)))));
    const label = `Thresholds of query ${i + 1}`;
    return query.levels !== "" && el("button", { type: "button", class: "quiet", onclick }, label);
  });
}

/** @param {Query} chart */
function topChoices(chart) {
  const { usualLines } = languageOf(chart);
  const usual = usualLines === Infinity ? "as queried" : `up to ${usualLines}`;
  return chart.view === "" ? [["", usual], ...tops, "all"] : [["", "all"], ...tops];
}

/**
 * zoneInput has the name of the time zone in use. This browser remembers the choice.
 * @param {Query} chart
 * @param {Go} go
 */
function zoneInput(chart, go) {
  const named = ["UTC", ...zones()].map((text) => ({ text }));
  const choices = [{ text: "local", note: localZone }, ...named];
  const onchange = (/** @type {Change} */ { target: input }) => {
    const name = input.value.trim() || "local";
    input.setCustomValidity(useZone(name) ? "" : "Write local, UTC, or a name such as Europe/Rome");
    if (!input.reportValidity()) return;
    preferZone(name);
    go({ ...chart, zone: name });
  };
  return complete(el("input", { name: "zone", value: zoneName(), onchange }), () => ({ start: 0, choices }));
}

/**
 * @param {Query} chart
 * @param {Go} go
 */
function legendFields(chart, go) {
  const all = queries(chart);
  return all.map((query, i) => field(all.length === 1 ? "Legend" : `Legend of query ${i + 1}`, el("input", {
    name: i === 0 ? "legend" : `legend-${i + 1}`,
    value: query.legend, placeholder: "{{instance}} {{mode}}", spellcheck: "false",
    onchange: (/** @type {Change} */ { target }) =>
      go(together(all.map((one) => (one === query ? { ...one, legend: target.value.trim() } : one)))),
  })));
}

/**
 * @param {Query} chart
 * @param {"min" | "max"} name
 * @param {Go} go
 */
function limitInput(chart, name, go) {
  const onchange = (/** @type {Change} */ { target: input }) => {
    const next = { ...chart, [name]: input.value.trim() };
    input.setCustomValidity(limitsProblem(next));
    if (input.reportValidity()) go(next);
  };
  return el("input", { name, value: chart[name], placeholder: "auto", onchange });
}

/** @param {Query} chart */
function limitsProblem({ min, max }) {
  if (![min, max].every((text) => Number.isFinite(Number(text)))) return "Write a number, such as 0, 99.9 or 2e9";
  return min !== "" && max !== "" && Number(min) >= Number(max) ? "The minimum must be less than the maximum" : "";
}
