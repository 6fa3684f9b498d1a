// What the fields of Explore offer: metrics, tags, their values, and the words of PromQL and SQL.

import { request, url } from "./api.js";
import { functions } from "./promql.js";
import { name } from "./translate.js";

const valuesMax = 1000;

const asText = (strings, note) => strings.map((text) => ({ text, note }));

// Suggestions fetches each list once; names are the metrics.
export class Suggestions {
  constructor(names) {
    this.names = names;
    this.cache = new Map();
  }

  list(parameters, member) {
    const path = url("/series", parameters);
    if (!this.cache.has(path)) this.cache.set(path, request(path).then((response) => response[member]));
    return this.cache.get(path);
  }

  keys(metric) {
    return this.list([["metric", metric], ["list", "tag_keys"], ["limit", valuesMax]], "tag_keys");
  }

  values(metric, key) {
    return this.list([["metric", metric], ["list", "tag_values"], ["key", key], ["limit", valuesMax]], "tag_values");
  }

  metrics() {
    return () => ({ start: 0, choices: asText(this.names) });
  }

  // groups completes a comma list of tags.
  groups(metric) {
    return async (before) => ({ start: before.lastIndexOf(",") + 1, choices: asText(await this.keys(metric)) });
  }

  // filters completes the tag first, then its value.
  filters(metric) {
    return async (before) => {
      const match = /^([^=!~]+)(=~|!=|=)/.exec(before);
      if (match === null) return { start: 0, choices: asText((await this.keys(metric)).map((key) => `${key}=`), "tag") };
      return { start: match[0].length, choices: asText(await this.values(metric, match[1].trim())) };
    };
  }

  // promql completes the word at the cursor: within braces a label of the metric before them or its value, else a
  // metric or a function.
  promql() {
    return async (before) => {
      const value = /([\w:.]*)\{[^{}]*?([\w.]+)\s*(?:=~|!~|!=|=)\s*"([^"]*)$/.exec(before);
      if (value !== null) return { start: before.length - value[3].length, choices: asText(await this.values(value[1], value[2])) };
      const word = /[\w:]*$/.exec(before)[0];
      const start = before.length - word.length;
      const label = /([\w:.]*)\{[^{}]*$/.exec(before);
      if (label !== null) return { start, choices: asText(await this.keys(label[1]), "label") };
      if (word === "" && before !== "") return null;
      return { start, choices: [...asText(this.names, "metric"), ...written] };
    };
  }

  // sql completes the word at the cursor: a metric after FROM and JOIN, else a column or a function.
  sql() {
    return async (before, whole) => {
      const word = /[\w"]*$/.exec(before)[0];
      const start = before.length - word.length;
      if (/\b(from|join)\s+["\w]*$/i.test(before)) return { start, choices: asText(this.names.map(name), "metric") };
      if (word === "") return null;
      const words = new Set(whole.match(/"[^"]+"|\w+/g));
      const tags = await Promise.all(this.names.filter((metric) => words.has(name(metric))).map((metric) => this.keys(metric)));
      return { start, choices: [...asText(["time", "value", ...new Set(tags.flat().map(name))], "column"), ...asText(inSQL, "function")] };
    };
  }
}

const inSQL = [
  "avg(", "min(", "max(", "sum(", "count(", "median(", "quantile_cont(value, ", "arg_max(value, time)", "time_bucket($window, time)", "date_trunc('hour', time)",
  "lag(value) OVER (ORDER BY time)", "corr(",
];

const written = Object.entries(functions).map(([name, [usage, meaning]]) => ({ text: `${name}${usage.startsWith("by") ? " by (" : "("}`, note: meaning }));
