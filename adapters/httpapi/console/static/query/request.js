// What the requests of all sources share: their limits, times and filters.

import { partialWindows } from "../base/calendar.js";
import { parseFilter } from "../promql/selector.js";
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
  return partialWindows({ from: range(query).from, to: elapsedEnd(query) }, windowOf(query));
}

// isoEnd writes the end of a range. Samples have microseconds, so a day does not end with 23:59:59.999.
export const isoEnd = (to) => iso(to).replace(":59.999Z", ":59.999999Z");

// endOf returns the last time at which PromQL is evaluated. In the future some series have aged out of the lookback
// and others have not, so sums and rates would drop.
export const endOf = (query) => (coversRange(query) ? range(query).to : elapsedEnd(query));

const emptyPattern = "^$"; // since url omits empty values
const prefixes = { "=": "tag.", "!=": "not.", "=~": "match." };

// filterParameters returns the form's filters as parameters of the native API.
export function filterParameters(query) {
  return query.filters.map(parseFilter).map(({ key, comparison, value }) => {
    if (value !== "" || comparison === "=~") return [prefixes[comparison] + key, value || emptyPattern];
    return [`match.${key}`, comparison === "=" ? emptyPattern : ".+"]; // without the label, and with it
  });
}
