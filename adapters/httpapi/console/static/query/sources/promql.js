// @ts-check
// PromQL: the user's own, and that of the form's functions across series.

import { request, url } from "../../base/api.js";
import { runsMax, runsOf, windowAt, windowsMax } from "../../base/calendar.js";
import { counted } from "../../base/format.js";
import { asBars, firstBarOf, lastBarOf, leadOf } from "../bars.js";
import { formCaveats, translationCaveats } from "../caveats.js";
import { countsInWindow, isAcrossSeries } from "../functions.js";
import { followsWindows } from "../languages.js";
import { seriesOf } from "../lines.js";
import { hasBars } from "../look.js";
import { countSeries, isTruncation } from "../omitted.js";
import { problemOf } from "../problem.js";
import { comparesSamples, growsWithWindow } from "../queryanalysis.js";
import { iso, range } from "../range.js";
import { reducerOf } from "../reduce.js";
import { allLines, endOf, linesMax, partialTimes } from "../request.js";
import { averagesEvents, promqlOf } from "../translate.js";
import { rejectWildcards } from "../wildcards.js";
import { calendar, fillVariables, widthOf, windowOf } from "../windows.js";

/**
 * @typedef {import("./source.js").Request} Request
 * @typedef {[seconds: number, value: string | object]} Pair
 * @typedef {object} Result
 * @property {Record<string, string>} metric
 * @property {Pair} value
 * @property {Pair} histogram
 * @property {Pair[]} [values]
 * @property {Pair[]} [histograms]
 * @typedef {{ data: { resultType: string, result: Result[] }, warnings?: string[], infos?: string[] }} Response
 */

const linesRead = 1000; // results are unordered, so the extremes are found among this many

/** @type {import("./source.js").Source<Response>} */
export const promql = {
  requests(query, analysis) {
    if (query.view) return reducerOf(query) ? stepRequests(query, analysis) : [instantRequest(query)];
    return followsWindows(query) ? windowRequests(query) : stepRequests(query, analysis);
  },

  async fetch(requests, _query, signal) {
    if (requests.length === 0) {
      throw new Error(`There are more than ${counted(windowsMax, "window")}, or ${runsMax} changes of their length. ` +
        "Choose a longer window or a shorter time range.");
    }
    const responses = await Promise.all(requests.map((one) => send(one, signal)));
    return { response: responses.reduce(append) };
  },

  series(response, query, analysis) {
    /** @type {import("./source.js").Series[]} */
    const all = seriesOf(response, query);
    const step = widthOf(windowOf(query));
    if (followsWindows(query)) {
      const partial = partialTimes(query);
      return all.map((one) => ({ ...one, step, partial, summable: growsWithWindow(analysis) }));
    }
    if (hasBars(query)) return asBars(all, query, analysis);
    const lastTimes = new Set(all.flatMap(({ points }) => points.at(-1)?.[0] ?? []));
    const isCut = (/** @type {number} */ time) => closingStep(time, step) % step !== 0;
    const partial = promql.addsOverTime(query, analysis) ? [...lastTimes].filter(isCut) : [];
    return all.map((one) => ({ ...one, step, partial }));
  },

  values({ data: { resultType, result } }) {
    if (resultType === "string") return [{ labels: {}, samples: [{ value: result[1] }] }];
    if (resultType === "scalar") return [{ labels: {}, samples: [{ value: valueOf(result) }] }];
    return result.map(({ metric: { __name__: metric, ...labels }, value, histogram, values = [], histograms = [] }) => {
      if (resultType === "vector") return { labels, metric, samples: [{ value: valueOf(value ?? histogram) }] };
      const samples = [...values, ...histograms].map((pair) => ({ value: valueOf(pair), time: pair[0] * 1000 }));
      return { labels, metric, samples };
    });
  },

  sumSeries: (parameters) => parameters.set("query", `sum(${parameters.get("query")}\n)`),

  async total(query, { received, truncated }, signal) {
    if (!truncated) return received;
    return query.view === "" ? NaN : countSeries(expandInstant(query), endOf(query), signal); // steps differ in series
  },

  caveats: async (query, signal) => await translationCaveats(query, signal) ?? windowCaveats(query),

  // An increase at fixed steps does not count: the last point of its line keeps the full range, because a part of it
  // may hold only one sample.
  addsOverTime: (query, analysis) => growsWithWindow(analysis) && (followsWindows(query) || !comparesSamples(analysis)),

  isOrdered: (analysis) => analysis?.sorts ?? false,
  canAlert: (query) => problemOf(query) === "",
};

/** @type {import("./source.js").Source<Response>} */
export const acrossSeries = {
  ...promql,

  async fetch(requests, query, signal) {
    const [fetched] = await Promise.all([promql.fetch(requests, query, signal), rejectWildcards(query, signal)]);
    return fetched;
  },

  caveats: formCaveats,
  isOrdered: () => true,
};

/**
 * expressionOf returns the PromQL of a query, or the form's equivalent.
 * @param {Query} query
 * @returns {string}
 */
export const expressionOf = (query) => (query.mode === "form" ? promqlOf(query) : query.promql);

/**
 * expand returns the expression of a query with its variables filled in.
 * @param {Query} query
 * @param {{ step?: number, covered?: number }} [widths]
 */
export function expand(query, widths) {
  return fillVariables(expressionOf(query), query, widths);
}

/**
 * expandInstant is like expand for a table, whose only window is the time range.
 * @param {Query} query
 */
export function expandInstant(query) {
  const { from, to } = range(query);
  const { start, end } = windowAt(to, windowOf(query));
  return expand(query, { step: end - start, covered: to - from + 1 });
}

/** @param {Query} query */
function instantRequest(query) {
  const parameters = [["query", expandInstant(query)], ["time", iso(endOf(query))], ["limit", allLines]];
  return { path: url("/api/v1/query", parameters) };
}

/**
 * @param {Query} query
 * @param {string} expr
 * @param {{ start: number, end: number, step: number }} times
 */
function rangeRequest(query, expr, { start, end, step }) {
  const limit = Math.max(linesMax(query), linesRead);
  return { last: end - (end - start) % step, path: url("/api/v1/query_range",
    [["query", expr], ["start", iso(start)], ["end", iso(end)], ["step", step / 1000], ["limit", limit]]) };
}

/**
 * windowRequests evaluates at the last millisecond of each window, where a range of PromQL holds exactly its samples.
 * It returns none if there are too many windows.
 * @param {Query} query
 */
function windowRequests(query) {
  const { interval, regular } = query.spacing;
  const isSampled = isAcrossSeries(query) && regular && !averagesEvents(query) && !countsInWindow(query);
  const least = isSampled ? Math.ceil(1.5 * interval) : 0; // to have a sample of each series
  const runs = runsOf({ from: range(query).from, to: endOf(query) }, windowOf(query));
  return runs.map(({ start, count, width: step, covered, offset }) => {
    const expr = expand(query, { step, covered: Math.min(step, Math.max(covered, least)) });
    const times = { start: start + offset, end: start + offset + (count - 1) * step, step };
    return { ...rangeRequest(query, expr, times), offset };
  });
}

/**
 * closingStep returns the end of a step for its last millisecond, with which a range of whole days ends.
 * @param {number} time
 * @param {number} step
 */
const closingStep = (time, step) => ((time + 1) % step === 0 ? time + 1 : time);

/**
 * stepRequests evaluates at multiples of the step, so that a refresh changes no earlier value, and once more at the
 * end of the range. A first bar that the range cuts has its own request.
 * @param {Query} query
 * @param {import("./source.js").Analysis} [analysis]
 */
function stepRequests(query, analysis) {
  const step = widthOf(windowOf(query));
  const lead = leadOf(query, analysis);
  const end = hasBars(query) && lead === 0 ? closingStep(endOf(query), step) : endOf(query) + lead;
  /** @type {(expr: string, time: number, last?: number) => Request} */
  const at = (expr, time, last = time) =>
    ({ ...rangeRequest(query, expr, { start: time - lead, end: last - lead, step }), offset: -lead });
  const first = firstBarOf(query, end, analysis);
  const steps = first === undefined ? [] : [at(first.expr, first.time)];
  if (first?.time === end) return steps;
  const start = first === undefined ? Math.floor(range(query).from / step) * step : first.time + step;
  if (start <= end) steps.push(at(expand(query), start, end));
  if (end % step === 0 || analysis?.usesStartOrEnd) return steps; // a second request has another start and end
  // A whole step would overlap the one before, and count its samples twice.
  const lastStep = promql.addsOverTime(query, analysis) && !reducerOf(query) ? end % step : step;
  const last = hasBars(query) ? lastBarOf(query, end % step) : expand(query, { step: lastStep });
  return last === undefined ? steps : [...steps, at(last, end)];
}

/**
 * @param {Request} sent
 * @param {AbortSignal} signal
 */
async function send({ path, offset }, signal) {
  /** @type {Response} */
  const response = await request(path, { signal });
  if (!offset) return response;
  for (const { values = [] } of response.data.result) {
    for (const point of values) point[0] -= offset / 1000;
  }
  return response;
}

/**
 * append adds the values and warnings of a later range query to a response. A truncated one gets no further series.
 * @param {Response} response
 * @param {Response} later
 */
function append(response, later) {
  const { result } = response.data;
  const byLabels = new Map(result.map((series) => [JSON.stringify(series.metric), series]));
  const truncated = response.warnings?.some(isTruncation);
  for (const kind of /** @type {const} */ (["warnings", "infos"])) {
    response[kind] = [...new Set([...(response[kind] ?? []), ...(later[kind] ?? [])])];
  }
  for (const series of later.data.result) {
    const earlier = byLabels.get(JSON.stringify(series.metric));
    if (earlier !== undefined) earlier.values = [...(earlier.values ?? []), ...(series.values ?? [])];
    else if (!truncated) result.push(series);
  }
  return response;
}

/** @param {unknown[]} pair */
const valueOf = ([, value]) => (typeof value === "string" ? Number(value.replace("Inf", "Infinity")) : value);

/**
 * windowCaveats warns where a date would be read as the name of a calendar window that it is not.
 * @param {Query} query
 */
function windowCaveats(query) {
  const trails = !followsWindows(query) && /\[\$\{?__interval\}?\]/.test(query.promql);
  if (!trails || query.view !== "" || !(windowOf(query) in calendar)) return [];
  return [`Each value covers the ${windowOf(query)} before its time. For calendar windows write [$__window].`];
}
