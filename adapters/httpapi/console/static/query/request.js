// What the requests of all sources share: their limits, times and filters.

import { now } from "../base/api.js";
import { partialWindows, windowAt } from "../base/calendar.js";
import { filtersOf } from "../promql/filter.js";
import { isTimeWeighted } from "./functions.js";
import { coversRange, hasWindows, languageOf } from "./languages.js";
import { elapsedEnd, iso, range } from "./range.js";
import { windowOf } from "./windows.js";

export const allLines = 10_000; // the most that a node returns

// linesMax returns how many lines or rows a query may have.
export const linesMax = (query) =>
  Number(query.top) || (query.top === "all" || query.view ? allLines : languageOf(query).usualLines);

// partialTimes returns the starts of the windows that the chart of a query covers only in part.
export function partialTimes(query) {
  if (!hasWindows(query)) return [];
  const window = windowOf(query);
  const { from } = range(query);
  const start = beginsWithSamples(query) ? windowAt(from, window).start : from;
  const end = Math.min(completeUntil(query), windowAt(elapsedEnd(query), window).end - 1);
  return partialWindows({ from: start, to: end }, window);
}

// withoutFalseCuts drops the windows that a node calls partial only because the range ends where the samples do.
export function withoutFalseCuts(marked, query) {
  if (query.span !== "all" || !hasWindows(query)) return marked;
  const partial = partialTimes(query);
  const cut = partialWindows({ from: range(query).from, to: elapsedEnd(query) }, windowOf(query));
  return marked.filter((start) => partial.includes(start) || !cut.includes(start));
}

// beginsWithSamples reports whether a range begins with the oldest sample, and so cuts nothing from its first window.
export const beginsWithSamples = (query) => query.span === "all" && range(query).from === query.extent.from;

// completeUntil returns the time up to which a query has all samples. A range that ends with the newest sample has all
// of that day, once it is over. Later days may be missing from an import, and a held value counts beyond its sample.
export function completeUntil(query) {
  const end = elapsedEnd(query);
  if (query.span !== "all" || end !== query.extent.to || isTimeWeighted(query)) return end;
  const endOfDay = windowAt(end - 1, "1d").end - 1;
  return endOfDay < now() ? Math.max(end, endOfDay) : end;
}

// isoEnd writes the end of a range. Samples have microseconds, so a day does not end with 23:59:59.999.
export const isoEnd = (to) => iso(to).replace(":59.999Z", ":59.999999Z");

// endOf returns the last time at which PromQL is evaluated. In the future some series have aged out of the lookback
// and others have not, so sums and rates would drop.
export const endOf = (query) => (coversRange(query) ? range(query).to : elapsedEnd(query));

const emptyPattern = "^$"; // since url omits empty values
const prefixes = { "=": "tag.", "!=": "not.", "=~": "match." };

// splitFilters separates the form's filters that the native API can select by from those that only its parameter where
// takes: comparisons of the value, !~, and a second pattern for a tag.
export function splitFilters(query) {
  const all = filtersOf(query);
  const selects = (filter) => {
    const { key, comparison, value, ofValue } = filter;
    if (comparison === "=~") return filter === all.find((other) => other.key === key && other.comparison === "=~");
    return !ofValue && (comparison !== "!~" || value === "");
  };
  return { selecting: all.filter(selects), others: all.filter((filter) => !selects(filter)) };
}

export const filterText = ({ key, comparison, value }) => key + comparison + value;

// filterParameters returns the selecting filters as parameters of the native API.
export function filterParameters(query) {
  return splitFilters(query).selecting.map(({ key, comparison, value }) => {
    if (value !== "" || comparison === "=~") return [prefixes[comparison] + key, value || emptyPattern];
    return [`match.${key}`, comparison === "=" ? emptyPattern : ".+"]; // without the label, and with it
  });
}

// functionParameters returns the parameters of /aggregate for the fields that only the form's function has.
export function functionParameters(query) {
  const { agg, hold, part, of } = query;
  if (isTimeWeighted({ mode: "form", agg })) return [["hold", hold]];
  return { share: [["where", part]], count_distinct: [["of", of]] }[agg] ?? [];
}

// aggregateParameters returns the parameters of /aggregate for the form's filters, and those of its function.
export function aggregateParameters(query) {
  const where = splitFilters(query).others.map((filter) => ["where", filterText(filter)]);
  return [...functionParameters(query), ...filterParameters(query), ...where];
}
