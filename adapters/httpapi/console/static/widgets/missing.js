// Finds the names in a query that do not exist, and suggests the closest ones that do.

import { filtersOf } from "../promql/filter.js";
import { groupLabels } from "../promql/selector.js";
import { isAggregate } from "../query/functions.js";
import { metricsOf } from "../query/languages.js";
import { Suggestions, namesMax, valuesMax } from "./suggest.js";

// missing returns a message, or "" if everything that the query names exists. suggestions provides the existing names.
// They are cached, so a name that they lack is looked up again: it may be new.
export async function missing(query, suggestions) {
  return await firstMissing(query, suggestions) && firstMissing(query, new Suggestions());
}

async function firstMissing(query, suggestions) {
  const { mode, metric, by } = query;
  const names = await suggestions.names();
  const unknown = metricsOf(query).find((name) => lacks(names, name, namesMax));
  if (unknown !== undefined) return sentence(`There is no metric ${unknown}`, unknown, names);
  if (mode === "promql") return "";
  const keys = await suggestions.keys(metric);
  const filters = filtersOf(query).filter((f) => !f.ofValue && f.value !== "");
  const named = filters.filter((f) => f.comparison === "=");
  // The node warns of the tags in the filters of an aggregation.
  for (const key of [...groupLabels({ by }), ...(isAggregate(query) ? [] : filters).map((f) => f.key)]) {
    if (lacks(keys, key)) return sentence(`No series of ${metric} has the tag ${key}`, key, keys);
  }
  for (const { key, value } of named.filter((f) => keys.includes(f.key))) {
    const values = await suggestions.values(metric, key);
    if (lacks(values, value)) return sentence(`No series of ${metric} has ${key}=${value}`, value, values);
  }
  return "";
}

// lacks reports whether text is certainly not among names. A list that reaches its limit may be truncated.
function lacks(names, text, limit = valuesMax) {
  return names.length < limit && !names.includes(text);
}

function sentence(what, text, names) {
  const near = nearest(text, names);
  return near === "" ? `${what}.` : `${what}. The nearest is ${near}.`;
}

// nearest returns the name with the smallest edit distance to text, or "" if none is close.
export function nearest(text, names) {
  let [near, least] = ["", Math.max(2, Math.floor(text.length / 3)) + 1];
  for (const name of names) {
    const n = editDistance(text.toLowerCase(), name.toLowerCase());
    if (n < least) [near, least] = [name, n];
  }
  return near;
}

function editDistance(a, b) {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 0; i < a.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++) {
      next.push(Math.min(row[j] + (a[i] === b[j] ? 0 : 1), next[j] + 1, row[j + 1] + 1));
    }
    row = next;
  }
  return row.at(-1);
}
