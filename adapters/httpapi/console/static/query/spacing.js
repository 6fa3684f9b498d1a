// Measures how far apart the samples of a query's series are: the scrape interval, for scraped ones. It reads the last
// samples of a few series, so its cost does not grow with their number, and all charts share the results.

import { now, request, url } from "../base/api.js";
import { units } from "../base/format.js";
import { anyOf, matcher, narrowed, selectorOf } from "../promql/selector.js";
import { areCoarseEvents, areEvents, coarseInterval } from "./events.js";
import { languageOf } from "./languages.js";
import { iso, moves, range } from "./range.js";
import { filterParameters } from "./request.js";

const selectorsMax = 4; // of one query
const seriesListed = 200;
const listingsMax = 3;
const seriesRead = 8;
const gapsWanted = 8; // of fewer, random events may seem to keep to a schedule
// Each lookback is tried for the series that had too few samples in the one before.
const lookbacks = ["10m", "1h", "12h"];
const lookbackLast = "10d"; // for one series only, which may have been dense before it ended
const changesMatter = 3 * units.d; // in longer ranges each step spans several scrapes of any usual interval
const countsMax = 50; // of each series, to find where it is sparsest
const searchedMax = 50_000; // samples that are read to find equal timestamps in a whole range
const searchedMin = 3 * units.d;
const timeout = "5s";
const deadline = 20; // seconds; no chart can cancel a request that others share, and all of them wait for it
const maxAge = { found: 5 * units.m, missing: 10 * units.s };
const cachedMax = 1000;

const unknown = { interval: 0, gapMax: 0, regular: false, jitter: false, notCounter: false, events: false };
// unmeasured has the fields of a query before withSpacing.
export const unmeasured = { spacing: unknown, formSpacing: unknown };
const cache = new Map(); // { spacing, failure, expires, done } by keyOf

const selectorsOf = (query) => [...new Set(languageOf(query).spacedSelectors(query))].slice(0, selectorsMax);

// keyOf includes the rough length and end of the range, because another range may hold other intervals.
function keyOf(selector, query) {
  const { from, to } = range(query);
  const length = 2 ** Math.ceil(Math.log2(to - from));
  return `${length} ${moves(query) ? query.to : Math.floor(to / Math.min(length, units.h))} ${selector}`;
}

// measureSpacing returns the Spacing of a query's samples, as types.d.ts describes it. It does not throw.
export async function measureSpacing(query) {
  const entries = selectorsOf(query).map((selector) => entryOf(selector, query));
  await Promise.all(entries.map(({ done }) => done));
  const failure = entries.find((entry) => entry.failure !== undefined)?.failure;
  return { ...widest(entries.map(({ spacing }) => spacing)), failure };
}

// withSpacing returns a query with its spacing, from which its automatic window and its PromQL follow.
export async function withSpacing(query) {
  const [spacing, ofForm, deltas] = await Promise.all([
    measureSpacing(query), measureSpacing(asForm(query)), readsExtremes(query) && mayHaveDeltas(query),
  ]);
  return { ...query, spacing: { ...spacing, deltas }, formSpacing: { ...ofForm, deltas } };
}

// readsExtremes reports whether the translation of the form depends on whether its samples are deltas.
export const readsExtremes = ({ metric, agg }) => metric !== "" && ["min", "max"].includes(agg);

// mayHaveDeltas is also true if that is unknown, since the translation for deltas is right for any samples.
async function mayHaveDeltas(query) {
  const entry = cached(`deltas ${selectorOf(query)}`, async () => ({ deltas: await hasDeltas(query) }));
  await entry.done;
  return entry.spacing.deltas ?? true;
}

// hasDeltas reports whether the form selects a delta series.
export async function hasDeltas(form, signal) {
  const parameters = [["metric", form.metric], ...filterParameters(form), ["tag.__temporality__", "delta"]];
  const path = url("/series", [...parameters, ["limit", 1]]);
  const { series = [] } = await request(path, { signal, deadline, also: 404 });
  return series.length > 0;
}

// asForm returns the query that the fields of the form hold, which remain while another language is chosen.
export const asForm = (query) => ({ ...query, mode: "form", spacing: query.formSpacing });

const entryOf = (selector, query) => cached(keyOf(selector, query), () => measure(selector, range(query)));

function cached(key, find) {
  const old = cache.get(key);
  if (old?.expires > performance.now()) return old;
  if (cache.size >= cachedMax) cache.delete(cache.keys().next().value);
  const entry = { spacing: old?.spacing ?? unknown, expires: Infinity };
  entry.done = find()
    .then((spacing) => { entry.spacing = spacing; }, (failure) => { entry.failure = failure; })
    .then(() => {
      const found = entry.failure === undefined && (entry.spacing.interval > 0 || "deltas" in entry.spacing);
      entry.expires = performance.now() + (found ? maxAge.found : maxAge.missing);
      if (entry.failure?.status === 401) entry.expires = 0; // the next attempt may have another token
    });
  cache.set(key, entry);
  return entry;
}

function get(path, parameters) {
  return request(url(path, Object.entries({ ...parameters, timeout })), { deadline });
}

// measure returns the spacing at the end of a range, or a wider one that the series had earlier in it.
async function measure(selector, { from, to }) {
  const end = from < now() ? Math.min(to, now()) : to;
  const series = representatives(await list(selector, Math.min(from, end - units.d), end));
  const last = await spacingAt(series, end);
  if (last.interval >= coarseInterval) last.events ||= await hasCoarseEvents(series, from, end);
  if (!last.regular || end - from > changesMatter) return last;
  const sparse = await sparsest(series, last.interval, from, end);
  const earlier = sparse === undefined ? unknown : await spacingAt([sparse.labels], sparse.time);
  return earlier.regular ? widest([last, earlier]) : last;
}

// hasCoarseEvents searches the whole range, because a shop may have had only one order on each of its last days.
async function hasCoarseEvents(series, from, to) {
  const whole = `${Math.ceil(Math.max(searchedMin, to - from))}ms`;
  const total = [...(await countSamples(series, whole, to)).values()].reduce((sum, count) => sum + count, 0);
  return (await gapsOf(series, total <= searchedMax ? whole : `${searchedMin}ms`, to)).some(areCoarseEvents);
}

// sparsest returns the labels of a series and a time at which it had clearly fewer samples than interval implies, if
// there is one. Two counts in a row must be low, because a single one may be cut short by an outage.
async function sparsest(series, interval, from, to) {
  const step = Math.ceil(Math.max(4 * interval, (to - from) / countsMax));
  const { __name__ } = series[0];
  const query = counting(series, `${step}ms`);
  const { data: { result } } = await get("/api/v1/query_range",
    { query, start: iso(from), end: iso(to), step: step / 1000, limit: seriesRead ** 2 });
  const pairs = result.flatMap(({ metric, values }) => values.slice(1).map(([time, count], i) =>
    ({ labels: { ...metric, __name__ }, time: Math.round(time * 1000), count: Math.max(count, values[i][1]) })));
  const low = pairs.filter(({ count }) => count < (1 - tolerance) * step / interval);
  return low.sort((a, b) => a.count - b.count || b.time - a.time)[0];
}

// spacingAt returns the spacing of the last samples of some series up to a time.
async function spacingAt(series, to) {
  const gaps = new Map(); // by idOf
  const lacking = () => series.filter((labels) => (gaps.get(idOf(labels))?.length ?? 0) < gapsWanted);
  const hasEvents = new Map(); // by idOf
  const read = async (some, lookback) => {
    for (const one of await gapsOf(some, lookback, to)) {
      gaps.set(one.id, one.gaps);
      hasEvents.set(one.id, areEvents(one));
    }
  };
  for (const lookback of lookbacks) {
    if (lacking().length > 0) await read(lacking(), lookback);
  }
  if (series.length > 0 && lacking().length === series.length) await read(series.slice(0, 1), lookbackLast);
  // Few gaps may span an outage, so they count only if there is nothing better.
  const needed = lacking().length < series.length ? gapsWanted : 1;
  const spacings = [...gaps.values()].filter(({ length }) => length >= needed).map(spacingOfGaps);
  const spacing = spacings.length === 0 ? { ...unknown, single: series.length > 1 } : typical(spacings);
  const gapMax = Math.max(0, ...[...gaps.values()].filter(({ length }) => length > 0).map(gapMaxOf));
  return { ...spacing, gapMax, events: [...hasEvents.values()].includes(true) };
}

// typical returns the spacing that stands for those of several series.
function typical(spacings) {
  const regular = spacings.filter((spacing) => spacing.regular);
  if (2 * regular.length >= spacings.length) return widest(regular);
  return { ...spacings.sort((a, b) => a.interval - b.interval)[spacings.length >> 1], regular: false };
}

// list returns the labels of some series. Intervals differ by job, so it looks beyond a job that fills a listing.
async function list(selector, from, to) {
  const series = [];
  for (let i = 0; i < listingsMax; i++) {
    const otherJobs = matcher({ key: "job", comparison: "!~", value: anyOf(series.map(({ job = "" }) => job)) });
    const match = i === 0 ? selector : narrowed(selector, otherJobs);
    const { data } = await get("/api/v1/series",
      { "match[]": match, start: iso(from), end: iso(to), limit: seriesListed });
    series.push(...data);
    if (data.length < seriesListed) break;
  }
  return series;
}

// representatives returns a series of each job, and then some from all over the list.
function representatives(series) {
  const ofJobs = new Map(series.map((labels) => [labels.job, labels])).values();
  const spread = series.filter((_, i) => i % Math.ceil(series.length / seriesRead) === 0);
  return [...new Set([...ofJobs, ...spread])].slice(0, seriesRead);
}

const idOf = (labels) => JSON.stringify(Object.entries(labels).sort());

// covering returns one selector for all of the series, which may match some others.
function covering(series) {
  const keys = [...new Set(series.flatMap(Object.keys))];
  const matchers = keys.map((key) => matcher({ key, comparison: "=~", value: anyOf(series.map((s) => s[key] ?? "")) }));
  return `{${matchers.join(",")}}`;
}

// gapsOf returns the id of each series, the numbers of its samples and of their distinct times, and the gaps between
// those: their length (ms), and the value's change.
async function gapsOf(series, lookback, to) {
  const query = `${covering(series)}[${lookback}]`;
  const { data: { result }, warnings } = await get("/api/v1/query", { query, time: iso(to), limit: seriesRead ** 2 });
  // A range selector has one sample of each millisecond, and warns if there were more.
  const counts = warnings?.length > 0 ? await countSamples(series, lookback, to) : new Map();
  return result.map(({ metric, values, histograms }) => {
    const points = (values ?? histograms).map(([time, value]) => [Math.round(time * 1000), Number(value)]);
    const gaps = points.slice(1).map(([time, value], i) =>
      ({ ms: time - points[i][0], change: value - points[i][1], histogram: values === undefined }));
    return { id: idOf(metric), samples: counts.get(idOf(metric)) ?? points.length, times: points.length, gaps };
  });
}

// countSamples returns the number of samples by idOf, for the series of the first metric.
async function countSamples(series, lookback, to) {
  const { __name__ } = series[0];
  const { data } = await get("/api/v1/query", { query: counting(series, lookback), time: iso(to) });
  return new Map(data.result.map(({ metric, value }) => [idOf({ ...metric, __name__ }), Number(value[1])]));
}

// counting takes only the first metric, because count_over_time drops the name and cannot tell several apart.
function counting(series, length) {
  return `count_over_time(${covering(series.filter((labels) => labels.__name__ === series[0].__name__))}[${length}])`;
}

const tolerance = 0.3; // of the interval, by which a gap of a regular series may deviate
const scrapeIntervalMax = 5 * units.m; // up to which two samples are taken for the start of a schedule
const scheduleGapsMin = 3; // to tell a longer schedule from chance
const regularShare = 0.75; // of the gaps that are within the tolerance
const resetShare = 0.2; // of the gaps, in which a counter may fall

// spacingOfGaps returns the spacing of one series. A missed scrape is neither jitter nor a longer interval, and nor is
// a single shift, as after a restart.
function spacingOfGaps(steps) {
  const gaps = steps.map(({ ms }) => ms);
  const median = gaps.toSorted((a, b) => a - b)[gaps.length >> 1];
  const usual = gaps.filter((gap) => Math.abs(gap - median) <= tolerance * median);
  const mean = usual.reduce((sum, gap) => sum + gap) / usual.length;
  const regular = (gaps.length >= scheduleGapsMin || mean <= scrapeIntervalMax) &&
    usual.length >= regularShare * gaps.length;
  const fallsOften = steps.filter(({ change }) => change < 0).length > Math.max(1, resetShare * steps.length);
  return {
    interval: rounded(mean),
    regular,
    histogram: steps[0].histogram,
    notCounter: fallsOften || (!regular && steps.every(({ change }) => change <= 0)),
    jitter: gaps.filter((gap) => gap % rounded(mean) !== 0).length > 1,
  };
}

// gapMaxOf returns the gapMax of one series. Of gaps at random, one in a thousand is ten times the usual one.
function gapMaxOf(gaps) {
  const { interval, regular } = spacingOfGaps(gaps);
  return (regular || gaps.length < scheduleGapsMin ? 1.5 : 10) * interval;
}

// rounded returns the interval that was probably configured: 15 s for 15.2 s.
function rounded(ms) {
  const sizes = [units.h, 5 * units.m, units.m, 15 * units.s, 5 * units.s, units.s];
  const near = sizes.map((size) => Math.round(ms / size) * size).find((round) => Math.abs(round - ms) <= 0.05 * ms);
  return near ?? Math.ceil(ms);
}

// widest returns the spacing that suits all series. An interval that does not divide it is as bad as jitter.
function widest(spacings) {
  const known = spacings.filter(({ interval }) => interval > 0);
  if (known.length === 0) return spacings[0] ?? unknown;
  const interval = Math.max(...known.map((spacing) => spacing.interval));
  const jitter = known.some((spacing) => spacing.jitter || interval % spacing.interval !== 0);
  const notCounter = known.some((spacing) => spacing.notCounter);
  const histogram = known.every((spacing) => spacing.histogram);
  const events = spacings.some((spacing) => spacing.events);
  const gapMax = Math.max(...known.map((spacing) => spacing.gapMax ?? 0));
  return { interval, gapMax, regular: known.every(({ regular }) => regular), jitter, notCounter, histogram, events };
}
