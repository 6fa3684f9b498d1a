// Finds the names in a query that do not exist, and suggests the closest ones that do.

import { parseFilter } from "./query.js";
import { metricsIn } from "./unit.js";

// missing returns a message, or "" if everything that the query names exists. suggestions provides the existing names.
export async function missing({ mode, promql, metric, by, filters }, suggestions) {
  if (mode === "promql") {
    const unknown = metricsIn(promql).find((name) => lacks(suggestions.names, name));
    return unknown === undefined ? "" : sentence(`There is no metric ${unknown}`, unknown, suggestions.names);
  }
  if (lacks(suggestions.names, metric)) return sentence(`There is no metric ${metric}`, metric, suggestions.names);
  const keys = await suggestions.keys(metric);
  const named = filters.map(parseFilter).filter((f) => f.comparison === "=");
  for (const key of [...by.split(",").map((tag) => tag.trim()).filter(Boolean), ...named.map((f) => f.key)]) {
    if (lacks(keys, key)) return sentence(`No series of ${metric} has the tag ${key}`, key, keys);
  }
  for (const { key, value } of named) {
    const values = await suggestions.values(metric, key);
    if (lacks(values, value)) return sentence(`No series of ${metric} has ${key}=${value}`, value, values);
  }
  return "";
}

const listMin = 1000; // a longer list may be cut off

function lacks(names, text) {
  return names.length < listMin && !names.includes(text);
}

function sentence(what, text, names) {
  const near = nearest(text, names);
  return near === "" ? `${what}.` : `${what}. The nearest is ${near}.`;
}

// nearest returns the name with the smallest edit distance to text, or "" if none is close.
export function nearest(text, names) {
  let [near, least] = ["", Math.max(2, Math.floor(text.length / 3)) + 1];
  for (const name of names) {
    const n = changes(text.toLowerCase(), name.toLowerCase());
    if (n < least) [near, least] = [name, n];
  }
  return near;
}

function changes(a, b) {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 0; i < a.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++) next.push(Math.min(row[j] + (a[i] === b[j] ? 0 : 1), next[j] + 1, row[j + 1] + 1));
    row = next;
  }
  return row.at(-1);
}
