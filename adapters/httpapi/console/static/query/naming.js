// The names of series in legends, tooltips and tables.

import { tags } from "../base/format.js";

// named adds names to the series of one query, which have labels and perhaps a metric:
//   name      the query's legend template filled in, or else what tells the series from the others
//   shared    the labels that name omits because all series have them
//   fullName  a name that needs no other series to be understood
//   hasLegend whether the template gave it a name
//   isAlone   whether nothing in name tells it from other series
// hostNames has the values of {{__host__}} by instance.
export function named(series, query) {
  const { mode, metric: queried, legend = "", text, hostNames } = query;
  const [first] = series;
  if (first === undefined) return [];
  const keys = keysOf(series);
  const shown = keys.length === 1 ? keys : differingKeys(series);
  const shared = tags(pick(first.labels, keys.filter((key) => !shown.includes(key))));
  const severalMetrics = series.some(({ metric }) => metric !== first.metric);
  return distinct(series.map((one) => {
    const { labels, metric = mode === "form" ? queried : "value" } = one;
    const nameBy = (used) => [severalMetrics && metric, describe(labels, used)].filter(Boolean).join(" ") || metric;
    const host = hostNames?.get(labels.instance) ?? labels.instance;
    const custom = fill(legend, { __name__: metric, __host__: host, ...labels });
    const fallback = text === "name" && legend !== "" ? "–" : nameBy(shown); // a stat of a label that is missing
    const hasLegend = custom !== "";
    const names = { name: custom || fallback, fullName: nameBy(keys), shared: hasLegend ? "" : shared };
    return { ...one, ...names, hasLegend, isAlone: shown.length === 0 && !severalMetrics };
  }));
}

const keysOf = (series) => [...new Set(series.flatMap(({ labels }) => Object.keys(labels)))];

// differingKeys returns the names of the labels that tell series apart.
export function differingKeys(series) {
  return keysOf(series).filter((key) => series.some(({ labels }) => labels[key] !== series[0].labels[key]));
}

// What may tell series of one name apart, the most telling first. Each returns a text for each of the series.
const distinctions = [
  (series) => series.map(({ metric }) => metric),
  (series) => {
    const keys = differingKeys(series);
    return series.map(({ labels }) => describe(labels, keys));
  },
  (series) => series.map(({ query }) => `(query ${query + 1})`),
];

// distinct extends the names that several series share by what differs between them, or at last by a number. Series of
// several queries have the index of theirs in query.
export function distinct(series, property = "name") {
  const all = series.map((one) => ({ ...one }));
  for (const textsOf of distinctions) {
    for (const namesakes of Map.groupBy(all, (one) => one[property]).values()) {
      const texts = textsOf(namesakes);
      if (new Set(texts).size === 1) continue;
      namesakes.forEach((one, i) => {
        if (texts[i]) one[property] += ` ${texts[i]}`;
      });
    }
  }
  const taken = new Set();
  all.forEach((one, i) => {
    while (taken.has(one[property])) one[property] += ` (${i + 1})`;
    taken.add(one[property]);
  });
  return all;
}

const briefMax = 24; // characters of a query that a tooltip has room for, after the labels

// briefNames shortens the long names of queries, so that each begins with the first word that not all of them have.
export function briefNames(names) {
  const words = names.map((name) => [...name.matchAll(/[\p{L}\d_.:-]+|[=!]~|!=/gu)]);
  const sets = words.map((all) => new Set(all.map(([word]) => word)));
  return names.map((name, i) => {
    const own = words[i].filter(([word]) => !sets.every((set) => set.has(word)));
    if (name.length <= briefMax || own.length === 0 || own[0].index === 0) return name;
    const part = name.slice(own[0].index, own.at(-1).index + own.at(-1)[0].length);
    return /[()[\]{}"=~]/.test(part) ? `…${name.slice(own[0].index)}` : part;
  });
}

function pick(labels, keys) {
  return Object.fromEntries(keys.filter((key) => Object.hasOwn(labels, key)).map((key) => [key, labels[key]]));
}

function describe(labels, keys) {
  const own = pick(labels, keys);
  return keys.length === 1 ? Object.values(own)[0] || `without ${keys[0]}` : tags(own);
}

// fill replaces each {{label}} in a template. A label that the series lacks is empty, as in Grafana.
function fill(template, labels) {
  return template.replace(/\{\{([^{}]*)\}\}/g, (_, key) => Object.values(pick(labels, [key.trim()]))[0] ?? "").trim();
}
