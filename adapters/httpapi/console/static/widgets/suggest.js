// What the fields of Explore offer: metrics with their types and help texts, labels, their values, and the words of
// PromQL and SQL.

import { request, url } from "../base/api.js";
import { metricNames, significant, tokenize } from "../promql/lexer.js";
import { functions } from "../promql/promql.js";
import { anyOf, quoteLabel } from "../promql/selector.js";
import { name } from "../query/translate.js";

export const namesMax = 10_000;
export const valuesMax = 1000;
const metricsMax = 5; // of one expression, whose labels are offered
const maxAgeMs = 60_000;

const asText = (strings, note) => strings.map((text) => ({ text, note }));

// Suggestions caches each list for a while, unless its request failed.
export class Suggestions {
  #cache = new Map();
  #metadata = new Map();

  #fetch(path, read) {
    const cached = this.#cache.get(path);
    if (cached?.expires > performance.now()) return cached.result;
    const result = request(path).then(read);
    result.catch(() => this.#cache.delete(path));
    this.#cache.set(path, { result, expires: performance.now() + maxAgeMs });
    return result;
  }

  #list(list, parameters) {
    return this.#fetch(url("/series", [["list", list], ...parameters]), (response) => response[list]);
  }

  names() {
    return this.#list("metrics", [["limit", namesMax]]);
  }

  keys(metric) {
    return this.#list("tag_keys", [["metric", metric], ["limit", valuesMax]]);
  }

  values(metric, key) {
    return this.#list("tag_values", [["metric", metric], ["key", key], ["limit", valuesMax]]);
  }

  // loadMetadata resolves when describe and typeOf know the metrics. It never rejects: everything works without
  // metadata, which a token for some series may not read.
  loadMetadata() {
    const keep = ({ data }) => {
      this.#metadata = new Map(Object.entries(data).map(([metric, [about]]) => [metric, about]));
    };
    return this.#fetch("/api/v1/metadata", keep).catch(() => {});
  }

  // about returns { type, help } or undefined. Metadata may be filed under the name of the metric's family.
  #about(metric) {
    if (this.#metadata.has(metric)) return this.#metadata.get(metric);
    const family = this.#metadata.get(metric.replace(/_(total|bucket|sum|count)$/, ""));
    const types = metric.endsWith("_total") ? ["counter"] : ["histogram", "summary"];
    return types.includes(family?.type) ? family : undefined;
  }

  // describe returns the type and the help text of a metric, as far as they are known.
  describe(metric) {
    const { type, help } = this.#about(metric) ?? {};
    return [type !== "unknown" && type, help].filter(Boolean).join(" · ");
  }

  typeOf(metric) {
    return this.#about(metric)?.type;
  }

  async #metricChoices(otherwise) {
    this.loadMetadata(); // not awaited: the notes appear with a later key
    return (await this.names()).map((text) => ({ text, note: this.describe(text) || otherwise }));
  }

  metrics() {
    return async () => ({ start: 0, choices: await this.#metricChoices() });
  }

  // groups completes a comma list of tags.
  groups(metric) {
    return async (before) => ({ start: before.lastIndexOf(",") + 1, choices: asText(await this.keys(metric)) });
  }

  // filters completes the tag first, then its value.
  filters(metric) {
    return async (before) => {
      const match = /^([^=!<>~]+)(=~|!~|!=|=)/.exec(before);
      if (match !== null) {
        return { start: match[0].length, choices: asText(await this.values(metric, match[1].trim())) };
      }
      return { start: 0, choices: asText((await this.keys(metric)).map((key) => `${key}=`), "tag") };
    };
  }

  // promql completes the token at the caret: a label or its value, a range, a metric or a function.
  promql() {
    return async (before, whole) => {
      const tokens = tokenize(before);
      const { kind, text = "", scope = "" } = tokens.at(-1) ?? {};
      if (kind === "comment") return null;
      if (kind === "string") return this.#labelValues(significant(tokens));
      const word = /^[\p{L}\w:.$]+$/u.test(text) && kind !== "punctuation" ? text : "";
      const start = before.length - word.length;
      if (scope === "range") return { start, choices: ranges };
      if (scope !== "") {
        if (word === "" && !["{", "(", ","].includes(significant(tokens).at(-1).text)) return null;
        const metrics = scope === "matchers" ? [selectedMetric(tokens)] : metricNames(whole).slice(0, metricsMax);
        const keys = await Promise.all(metrics.map((metric) => this.keys(metric)));
        return { start, choices: asText([...new Set(keys.flat())].map(quoteLabel), "label") };
      }
      if (before !== "" && !/^[\p{L}_:]/u.test(word)) return null;
      return { start, choices: [...await this.#metricChoices("metric"), ...written] };
    };
  }

  // labelValues completes the open string that ends a matcher; in a regular expression, its last alternative.
  async #labelValues(tokens) {
    const [label, operator, { text, start, scope }] = [tokens.at(-3), tokens.at(-2), tokens.at(-1)];
    if (scope !== "matchers" || operator.kind !== "operator" || !/^"(?:[^"\\]|\\.)*$/.test(text)) return null;
    const key = label.text.replace(/^"|"$/g, "");
    const values = await (key === "__name__" ? this.names() : this.values(selectedMetric(tokens), key));
    const isPattern = operator.text.endsWith("~");
    const literal = (value) => (isPattern ? anyOf([value]) : value);
    return {
      start: start + 1 + (isPattern ? Math.max(0, text.lastIndexOf("|")) : 0),
      choices: asText(values.map((value) => JSON.stringify(literal(value)).slice(1, -1))),
    };
  }

  // sql completes the word at the caret: a metric after FROM and JOIN, else a column or a function.
  sql() {
    return async (before, whole) => {
      const word = /[\w"]*$/.exec(before)[0];
      const start = before.length - word.length;
      const names = await this.names();
      if (/\b(from|join)\s+["\w]*$/i.test(before)) return { start, choices: asText(names.map(name), "metric") };
      if (word === "") return null;
      const words = new Set(whole.match(/"[^"]+"|\w+/g));
      const tables = names.filter((metric) => words.has(name(metric)));
      const tags = await Promise.all(tables.map((metric) => this.keys(metric)));
      const columns = ["time", "value", ...new Set(tags.flat().map(name))];
      return { start, choices: [...asText(columns, "column"), ...asText(inSQL, "function")] };
    };
  }
}

// selectedMetric returns the metric before the last opening brace, or "" for a selector without one.
function selectedMetric(tokens) {
  const all = significant(tokens);
  const before = all[all.findLastIndex(({ text }) => text === "{") - 1];
  return before?.kind === "metric" ? before.text : "";
}

const ranges = asText(["1m", "5m", "15m", "1h", "1d"]).concat(
  { text: "$__rate_interval", note: "long enough for a rate at any zoom" },
  { text: "$__interval", note: "the step of the chart" },
  { text: "$__window", note: "calendar windows, as in the form" },
  { text: "$__range", note: "the whole time range" });

const inSQL = [
  "avg(", "min(", "max(", "sum(", "count(", "median(", "quantile_cont(value, ", "arg_max(value, time)",
  "time_bucket($window, time)", "date_trunc('hour', time)", "lag(value) OVER (ORDER BY time)", "corr(",
];

const written = Object.entries(functions)
  .map(([name, [usage, meaning]]) => ({ text: `${name}${usage.startsWith("by") ? " by (" : "("}`, note: meaning }));
