// @ts-check
// Fetches the earlier period of a comparison. Its values become a property of the current series, and no series of
// their own, so nothing that ranks, counts or adds up series can include them.

import { anyOf, groupLabels } from "../promql/selector.js";
import { comparisonOf, earlierOf, obstacleOf } from "./comparison.js";
import { isAggregate } from "./functions.js";
import { greatest, keyOf } from "./lines.js";
import { isTruncation } from "./omitted.js";
import { addsUp, fetchWhole, othersOf } from "./others.js";
import { allLines, linesMax } from "./request.js";

/**
 * @typedef {import("./sources/source.js").Request} Request
 * @typedef {import("./sources/source.js").Series & { name?: string, fullName?: string, hasLegend?: boolean,
 *   isOthers?: boolean, samples?: { value: unknown, asOf?: number }[] }} Series of a chart or of a stat
 * @typedef {{ series: Series[], requests: Request[], warnings: string[], incomplete: boolean }} Result
 * @typedef {(query: Query) => Promise<{ all: Series[], sent: Request[], warnings: string[] }>} Read
 */

/** @param {Series} series */
const identityOf = ({ labels, metric, isOthers }) => (isOthers ? "others" : keyOf(labels, metric));

/** @param {Series[]} all */
const byIdentity = (all) => new Map(all.map((one) => [identityOf(one), one]));

/**
 * withEarlier adds the comparison of a query to its result. If that fails, the result only gets a warning.
 * @param {Result} result
 * @param {Query} query
 * @param {{ read: Read, signal: AbortSignal }} reader
 */
export async function withEarlier(result, query, reader) {
  const label = comparisonOf(query);
  if (label === undefined) return result;
  const without = (/** @type {string} */ reason) =>
    ({ ...result, warnings: [...result.warnings, `There is no comparison with ${label}. ${reason}`] });
  const obstacle = obstacleOf(query);
  if (obstacle !== undefined) return without(obstacle);
  try {
    const { series, sent, warnings } = await (query.view === "" ? compareLines : compareValues)(result, query, reader);
    const added = warnings.filter((text) => !result.warnings.includes(text)).map((text) => `For ${label}: ${text}`);
    return { ...result, series, requests: [...result.requests, ...sent], warnings: [...result.warnings, ...added] };
  } catch (failure) {
    return without(`Its query failed: ${/** @type {Error} */ (failure).message}`);
  }
}

/**
 * compareValues gives each value of a stat the earlier one, which is null if its series had none or had ended. A series
 * that has ended since then is added without a value of its own, unless a limit may be why the result lacks it.
 * @param {Result} result
 * @param {Query} query
 * @param {{ read: Read }} reader
 */
async function compareValues(result, query, { read }) {
  const { all, sent, warnings } = await read({ ...earlierOf(query).query, top: "all" });
  const found = byIdentity(all);
  const series = result.series.map((one) => {
    if (one.samples?.length !== 1) return one; // a range vector
    const sample = found.get(identityOf(one))?.samples?.find(({ asOf }) => asOf === undefined);
    const earlier = { label: comparisonOf(query), value: null, ...sample };
    return { ...one, samples: [{ ...one.samples[0], earlier }] };
  });
  const current = byIdentity(result.series);
  const mayBeCut = result.incomplete || ownLimit.test(query.mode === "form" ? "" : query[query.mode]);
  const ended = (mayBeCut ? [] : all).filter((one) => !current.has(identityOf(one))).flatMap((one) => {
    const [sample, ...others] = one.samples ?? [];
    if (others.length > 0 || sample.asOf !== undefined || sample.value === null) return [];
    const earlier = { label: comparisonOf(query), ...sample };
    return { ...one, name: nameOf(one), samples: [{ value: null, text: "no value", earlier }] };
  });
  return { series: [...series, ...ended].slice(0, Math.max(series.length, linesMax(query))), sent, warnings };
}

const ownLimit = /\b(topk|bottomk|limitk)\b|\blimit\s+\d/i;

/**
 * nameOf names an earlier series among the current ones, whose names omit other labels.
 * @param {Series} series
 */
const nameOf = ({ hasLegend, name, fullName }) => (hasLegend ? name : fullName);

/**
 * compareLines gives each series its earlier points, at the times that they are compared with. A series that has ended
 * since then is added without points of its own.
 * @param {Result} result
 * @param {Query} query
 * @param {{ read: Read, signal: AbortSignal }} reader
 */
async function compareLines(result, query, reader) {
  const { query: before, forward, nearest } = earlierOf(query);
  const { kept, sent, warnings } = await readLines(result, before, reader);
  const [current, found] = [result.series, kept].map(byIdentity);
  const ended = kept.filter((one) => !current.has(identityOf(one)))
    .map((one) => ({ ...one, name: nameOf(one), points: [], partial: [], undrawn: 0 }));
  const isPlaced = (/** @type {Series["points"][0]} */ [time]) => !Number.isNaN(forward(time));
  const series = [...result.series, ...ended].map((one) => {
    /** @type {Partial<Series>} */
    const { points = [], partial = [], omit = [] } = found.get(identityOf(one)) ?? {};
    return { ...one, earlier: {
      label: comparisonOf(query), partial: partial.map(forward), omit: omit.map(forward),
      points: one.summable ? addedUp(points, (time) => forward(time) || nearest(time)) :
        points.filter(isPlaced).map(([time, value]) => [forward(time), value]),
    } };
  });
  if (kept.every(({ points }) => points.every(([, value]) => value === null))) warnings.push("there are no values.");
  if (!kept.every(({ points }) => points.every(isPlaced))) {
    const fate = kept.every(({ summable }) => summable) ? "added to the hour beside it" : "omitted";
    warnings.push(`the clocks changed, and the hour that only the earlier day has is ${fate}.`);
  }
  return { series, sent, warnings };
}

/**
 * addedUp moves totals to other times. Those that meet there are added, so that their sum stays.
 * @param {Series["points"]} points
 * @param {(time: number) => number} place
 */
function addedUp(points, place) {
  /** @type {Map<number, number | null>} */
  const sums = new Map();
  for (const [time, value] of points) {
    const sum = sums.get(place(time)) ?? null;
    sums.set(place(time), value === null ? sum : (sum ?? 0) + value);
  }
  return [...sums];
}

/**
 * readLines returns the earlier series of those that a result shows, however they ranked then, and as many others as
 * the chart has room for. The rest of a stack is added up.
 * @param {Result} result
 * @param {Query} query for the earlier period
 * @param {{ read: Read, signal: AbortSignal }} reader
 */
async function readLines({ series, incomplete }, query, { read, signal }) {
  const shown = byIdentity(series.filter(({ isOthers }) => !isOthers));
  const isShown = (/** @type {Series} */ one) => shown.has(identityOf(one));
  const limit = linesMax(query);
  const probe = { ...query, top: String(Math.min(allLines, limit + 1)) }; // one more tells whether there are more
  const { all, sent, warnings } = await read(probe);
  const isRanking = isAggregate(query) && all.length > limit;
  const lacksShown = isRanking && all.filter(isShown).length < shown.size;
  const matching = lacksShown ? await read(narrowedTo([...shown.values()], query)) : { all, sent: [] };
  /** @type {Series[]} */
  const kept = [...matching.all.filter(isShown), ...greatest(all.filter((one) => !isShown(one)), limit - shown.size)];
  const isCut = isRanking || warnings.some(isTruncation);
  const lacksSeries = isCut || kept.length < all.length;
  if (lacksSeries && addsUp(query)) {
    const whole = isCut ? await fetchWhole(sent, probe, signal) : all;
    kept.push({ ...all[0], ...othersOf(whole, kept) });
  } else if (lacksSeries && !incomplete) {
    warnings.push("some series that have ended since are missing. Under Options, set Series to all.");
  }
  return { kept, sent: [...sent, ...matching.sent], warnings };
}

/**
 * narrowedTo returns the form's query for the groups that have the label values of some series.
 * @param {Series[]} series
 * @param {Query} query
 */
function narrowedTo(series, query) {
  const all = series.map(({ labels }) => new Map(Object.entries(labels)));
  const filterOf = (/** @type {string} */ key) => `${key}=~(${anyOf(all.map((labels) => labels.get(key) ?? ""))})`;
  return { ...query, top: "all", filters: [...query.filters, ...groupLabels(query).map(filterOf)] };
}
