// @ts-check
// What the variables of an imported dashboard offer, and which of it is chosen, by Grafana's rules.

import { RequestError, nodeURL, request, url } from "../base/api.js";
import { milliseconds } from "../base/format.js";
import { anyOf } from "../promql/selector.js";
import { iso } from "../query/range.js";
import { chosenIn, fillPattern, fillPlain, fillPromQL, namesIn } from "../query/variables.js";
import { fillVariables, windows } from "../query/windows.js";

/**
 * @typedef {{ value: string, text: string }} Choice
 * @typedef {{ choices: Choice[], picked: string[], warning?: string, failure?: Error }} Offer
 *   picked are values as a URL has them
 * @typedef {{ chart: Query, range: TimeRange, signal: AbortSignal, previous: Map<string, Offer> }} Context
 *   chart has the dashboard's time range
 */

export const all = "$__all";
const auto = "$__auto";
const regexSeconds = 5;

/**
 * resolveVariables chooses the values of each variable in turn, since its query may use those before it. A variable
 * whose query fails makes the panels fail that use it.
 * @param {Variable[]} variables
 * @param {URLSearchParams} parameters
 * @param {Context} context
 */
export async function resolveVariables(variables, parameters, context) {
  /** @type {Chosen} */
  const chosen = chosenIn(parameters, variables);
  /** @type {Map<string, Offer>} */
  const offers = new Map();
  for (const variable of variables.filter(({ kind }) => kind !== undefined)) {
    const wanted = parameters.getAll(`var-${variable.name}`);
    try {
      const { choices, warning } = await choicesOf(variable, chosen, context);
      const previous = isPinned(variable) ? context.previous.get(variable.name)?.picked : [];
      const picked = pick(variable, choices, wanted, previous);
      offers.set(variable.name, { choices, picked, warning });
      chosen.set(variable.name, valuesOf(variable, { choices, picked }, chosen, context.range));
    } catch (cause) {
      const error = /** @type {Error} */ (cause);
      const failure = error.message.startsWith("$") ? error :
        new Error(`$${variable.name}: ${error.message}`, { cause });
      offers.set(variable.name, { choices: [], picked: wanted, warning: failure.message, failure });
      chosen.set(variable.name, Object.assign([], { failure, text: "?" }));
    }
  }
  return { chosen, offers };
}

/** @param {Variable} variable */
const isPinned = ({ kind, hidden }) => !hidden && ["label_values", "query_result", "series"].includes(kind ?? "");

/**
 * pin adds the picks that depend on the data to a URL, so that a refresh or a link shows the same host.
 * @param {URLSearchParams} parameters
 * @param {Variable[]} variables
 * @param {Map<string, Offer>} offers
 */
export function pin(parameters, variables, offers) {
  for (const { name } of variables.filter(isPinned)) {
    if (parameters.has(`var-${name}`)) continue;
    offers.get(name)?.picked.filter(Boolean).forEach((value) => parameters.append(`var-${name}`, value));
  }
}

/**
 * dependentsOf returns the names of the variables whose choices change with one.
 * @param {string} name
 * @param {Variable[]} variables
 */
export function dependentsOf(name, variables) {
  const changed = [name];
  for (const { name: other, label, match, regex, values = [] } of variables) {
    const used = namesIn([label, match, regex, ...values].join("\n"));
    if (changed.some((one) => used.includes(one))) changed.push(other);
  }
  return changed.slice(1);
}

/**
 * pick prefers the values of a link, even if they are not on offer: another host must not pass for the linked one.
 * @param {Variable} variable
 * @param {Choice[]} choices
 * @param {string[]} wanted
 * @param {string[]} previous what was picked before the choices changed
 */
export function pick(variable, choices, wanted, previous = []) {
  const offered = [...(variable.has_all ? [all] : []), ...choices.map(({ value }) => value)];
  const fallbacks = [previous, variable.default ?? []].map((some) => some.filter((value) => offered.includes(value)));
  const picked = [...new Set([wanted, ...fallbacks].find(({ length }) => length > 0) ?? [offered[0] ?? ""])];
  if (picked.includes(all)) return [all];
  return variable.multiple ? picked : picked.slice(0, 1);
}

/**
 * valuesOf returns what queries get for the picked values.
 * @param {Variable} variable
 * @param {Offer} offer
 * @param {Chosen} chosen
 * @param {TimeRange} range
 * @returns {Values}
 */
export function valuesOf(variable, { choices, picked }, chosen, range) {
  const texts = new Map(choices.map(({ value, text }) => [value, text]));
  const isAll = picked[0] === all;
  const listed = isAll ? [...texts.keys()] : picked.map((v) => (v === auto ? autoInterval(variable, range) : v));
  const values = listed.length > 0 ? listed : [""];
  /** @param {string[]} some */
  const of = (some) => Object.assign([...some], {
    pattern: patternOf(variable, some), text: some.map((value) => texts.get(value) ?? value).join(" + "),
  });
  const each = values.map((value) => of([value]));
  if (!isAll) return Object.assign(of(values), { each });
  const custom = variable.all_value && Object.assign([], { pattern: fillPlain(variable.all_value, chosen) });
  const isFixed = custom || variable.kind === "list" || variable.kind === "text";
  return Object.assign(custom || of(values), { text: "All", each }, isFixed ? {} : { allOf: variable });
}

/**
 * patternOf escapes values only if there could be several. Dashboards rely on that, and offer patterns such as sd.*.
 * @param {Variable} variable
 * @param {string[]} values
 */
function patternOf(variable, values) {
  if (values.length > 1) return `(${anyOf(values)})`;
  return variable.multiple || variable.has_all ? anyOf(values) : values[0];
}

/**
 * autoInterval returns the usual interval that is nearest to a share of the time range.
 * @param {Variable} variable
 * @param {TimeRange} range
 */
function autoInterval({ auto_steps: steps = 1, auto_min: least = "1s" }, { from, to }) {
  const distance = (/** @type {string} */ window) => Math.abs(milliseconds(window) - (to - from) / steps);
  const nearest = windows.reduce((a, b) => (distance(b) < distance(a) ? b : a));
  return milliseconds(nearest) < milliseconds(least) ? least : nearest;
}

/**
 * @param {Variable} variable
 * @param {Chosen} chosen
 * @param {Context} context
 * @returns {Promise<{ choices: Choice[], warning?: string }>}
 */
async function choicesOf(variable, chosen, context) {
  const { kind, values = [], texts = values, regex } = variable;
  if (kind === "list" || kind === "text") {
    const listed = values.map((v, i) => ({ value: fillPlain(v, chosen), text: fillPlain(texts[i] ?? v, chosen) }));
    return { choices: variable.auto_steps ? [{ value: auto, text: "auto" }, ...listed] : listed };
  }
  const { values: found, warnings } = await fetchValues(variable, chosen, context);
  const choices = regex ? await extractInWorker(fillPattern(regex, chosen), found) :
    found.map((value) => ({ value, text: value }));
  return { choices: sorted(choices, variable.sort ?? ""), warning: warnings[0] };
}

/**
 * @param {Variable} variable
 * @param {Chosen} chosen
 * @param {Context} context
 */
function fetchValues(variable, chosen, context) {
  if (variable.kind === "query_result") return queryResult(variable, chosen, context);
  if (variable.kind === "series") return seriesNames(variable, chosen, context);
  return labelValues(variable, chosen, context.range, context.signal);
}

/**
 * seriesNames returns a line for each series in the time range, such as: up{instance="a",job="b"}
 * @param {Variable} variable
 * @param {Chosen} chosen
 * @param {Context} context
 */
async function seriesNames({ match }, chosen, { range, signal }) {
  const parameters = [["match[]", fillPromQL(match, chosen)], ["start", iso(range.from)], ["end", iso(range.to)]];
  /** @type {{ data: Record<string, string>[], warnings?: string[] }} */
  const { data, warnings = [] } = await request(url("/api/v1/series", parameters), { signal });
  return { values: data.map((labels) => seriesName(labels, ",")), warnings };
}

/**
 * @param {Record<string, string>} series
 * @param {string} separator
 */
function seriesName({ __name__: name = "", ...labels }, separator) {
  return `${name}{${Object.entries(labels).map(([key, text]) => `${key}="${text}"`).join(separator)}}`;
}

/**
 * labelValues returns the values of a variable's label in a time range, and the node's warnings.
 * @param {Variable} variable
 * @param {Chosen} chosen
 * @param {TimeRange} range
 * @param {AbortSignal} signal
 * @returns {Promise<{ values: string[], warnings: string[] }>}
 */
export async function labelValues({ kind, label, match }, chosen, { from, to }, signal) {
  const parameters = [["match[]", fillPromQL(match, chosen)], ["start", iso(from)], ["end", iso(to)]];
  const name = kind === undefined ? label : fillPlain(label, chosen);
  const path = url(`/api/v1/label/${encodeURIComponent(name)}/values`, parameters);
  const { data, warnings = [] } = await request(path, { signal });
  return { values: data, warnings };
}

/**
 * queryResult returns a line for each series, such as: up{instance="a", job="b"} 1 1700000000000
 * @param {Variable} variable
 * @param {Chosen} chosen
 * @param {Context} context
 * @returns {Promise<{ values: string[], warnings: string[] }>}
 */
async function queryResult({ match }, chosen, { chart, range, signal }) {
  const parameters = [["query", fillVariables(fillPromQL(match, chosen), chart)], ["time", iso(range.to)]];
  const { data, warnings = [] } = await request(url("/api/v1/query", parameters), { signal });
  if (["scalar", "string"].includes(data.resultType)) return { values: [data.result[1]], warnings };
  /** @param {{ metric: Record<string, string>, value?: [number, string] }} series */
  const line = ({ metric, value }) => `${seriesName(metric, ", ")} ${value?.[1]} ${range.to}`;
  return { values: data.result.map(line), warnings };
}

/**
 * extractInWorker runs a stranger's regular expression, which may backtrack for ever, where it can be stopped. After an
 * upgrade, only the browser's cache may have the script under this page's hash.
 * @param {string} regex
 * @param {string[]} lines
 */
function extractInWorker(regex, lines) {
  return runWorker(new URL("extract.js", import.meta.url), regex, lines).catch((failure) => {
    if (failure.code !== "unreachable") throw failure;
    return runWorker(`${nodeURL}/ui/dashboards/extract.js`, regex, lines);
  });
}

/**
 * @param {URL | string} script
 * @param {string} regex
 * @param {string[]} lines
 * @returns {Promise<Choice[]>}
 */
function runWorker(script, regex, lines) {
  const worker = new Worker(script, { type: "module" });
  let timer = 0;
  return new Promise((resolve, reject) => {
    const fail = (/** @type {string} */ reason) => reject(new Error(`The regular expression failed: ${reason}`));
    timer = setTimeout(fail, regexSeconds * 1000, `it took more than ${regexSeconds} seconds.`);
    worker.onmessage = ({ data }) => (Array.isArray(data) ? resolve(data) : fail(data));
    worker.onerror = () => reject(new RequestError(0, "unreachable", "This node is unreachable."));
    worker.postMessage({ regex, lines });
  }).finally(() => {
    clearTimeout(timer);
    worker.terminate();
  });
}

/** @type {(a: string, b: string) => number} */
const byCodes = (a, b) => Number(a > b) - Number(a < b);
const firstNumber = (/** @type {string} */ text) => Number(/\d+/.exec(text)?.[0] ?? -1);

/** @type {Map<string, (a: string, b: string) => number>} */
const orders = new Map([
  ["text", byCodes],
  ["caseless", (a, b) => byCodes(a.toLowerCase(), b.toLowerCase())],
  ["number", (a, b) => firstNumber(a) - firstNumber(b)],
  ["natural", new Intl.Collator("en", { numeric: true }).compare],
]);

/**
 * @param {Choice[]} choices
 * @param {string} sort
 */
function sorted(choices, sort) {
  const order = orders.get(sort.replace(/^-/, ""));
  if (order !== undefined) choices.sort((a, b) => order(a.text, b.text));
  return sort.startsWith("-") ? choices.reverse() : choices;
}
