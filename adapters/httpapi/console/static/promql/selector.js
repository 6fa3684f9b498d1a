// Series selectors: those that the form's filters make, and those in a PromQL expression or an SQL statement.

import { filtersOf } from "./filter.js";
import { significant, tokenize } from "./lexer.js";

// groupLabels returns the labels that the form groups by.
export const groupLabels = ({ by }) => by.split(",").map((key) => key.trim()).filter(Boolean);

// quoteLabel quotes a label's name where PromQL needs that.
export const quoteLabel = (name) => (/^[a-zA-Z_]\w*$/.test(name) ? name : JSON.stringify(name));

// quoteText returns a string of PromQL. It hides the $ of what looks like $__range, which is substituted later.
export const quoteText = (text) => JSON.stringify(text).replace(/\$(?=\{?__)/g, "\\x24");

export const matcher = ({ key, comparison, value }) => `${quoteLabel(key)}${comparison}${quoteText(value)}`;

// anyOf returns a regular expression that matches exactly these strings.
export const anyOf = (values) => [...new Set(values)].map((v) => v.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|");

const keywords = /^(inf|nan|atan2|bool|on|ignoring|group_left|group_right)$/i; // which PromQL rejects as metric names

// conditionsOf parses the form's filters on tags into conditions that must all hold. As in the native API, host=a
// together with host=b selects both hosts.
export function conditionsOf(filters) {
  const ofTags = filtersOf({ filters }).filter(({ ofValue }) => !ofValue);
  const alternatives = Map.groupBy(ofTags, (f) => (f.comparison === "=" && f.value ? f.key : f));
  return [...alternatives.values()].map((all) =>
    (all.length === 1 ? all[0] : { key: all[0].key, comparison: "=~", value: anyOf(all.map(({ value }) => value)) }));
}

// selectorOf returns the selector of the form's metric and its filters on tags.
export function selectorOf({ metric, filters }) {
  const matchers = conditionsOf(filters).map(matcher);
  const plain = /^[a-zA-Z_:][\w:]*$/.test(metric) && !keywords.test(metric);
  if (!plain) matchers.unshift(`__name__=${JSON.stringify(metric)}`);
  return `${plain ? metric : ""}${matchers.length > 0 ? `{${matchers.join(",")}}` : ""}`;
}

// narrowed returns a selector with one more matcher.
export function narrowed(selector, text) {
  return selector.includes("{") ? selector.replace("{", () => `{${text},`) : `${selector}{${text}}`;
}

// selectorsIn returns the selectors in a PromQL expression.
export function selectorsIn(promql) {
  const selectors = [];
  significant(tokenize(promql)).forEach(({ kind, text, scope }, i, tokens) => {
    const begins = kind === "metric" || (text === "{" && tokens[i - 1]?.kind !== "metric");
    if (begins) selectors.push(text);
    else if (scope === "matchers" || tokens[i - 1]?.scope === "matchers") selectors.push(selectors.pop() + text);
  });
  return selectors;
}

// selectorsInSQL returns a selector for each table of a statement, and those in its calls of promql() and aggregate().
export function selectorsInSQL(sql) {
  const sources =
    /\b(?:from|join)\s+(?:\$?(promql|aggregate)\(\s*'((?:[^']|'')*)'|"((?:[^"]|"")+)"|([a-z_]\w*)\b(?!\s*\())/gi;
  return [...sql.matchAll(sources)].flatMap(([, called, argument, quoted, plain]) => {
    const text = argument?.replaceAll("''", "'") ?? plain ?? quoted.replaceAll('""', '"');
    return called?.toLowerCase() === "promql" ? selectorsIn(text) : selectorOf({ metric: text, filters: [] });
  });
}
