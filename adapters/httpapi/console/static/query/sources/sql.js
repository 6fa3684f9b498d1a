// @ts-check
// SQL statements, whose rows become series.

import { request } from "../../base/api.js";
import { isLocal, monthsIn } from "../../base/calendar.js";
import { isNumber, keepDigits } from "../../base/longnumber.js";
import { whenShown, zoneName } from "../../base/zone.js";
import { translationCaveats } from "../caveats.js";
import { hasWindows } from "../languages.js";
import { keyOf } from "../lines.js";
import { named } from "../naming.js";
import { iso, range } from "../range.js";
import { isoEnd, partialTimes, withoutFalseCuts } from "../request.js";
import { literal } from "../sqllexer.js";
import { requestOf } from "../sqlvariables.js";
import { fillVariables, widthOf, windowOf } from "../windows.js";

const hasTotal = /\b(sum|count)\(|\bagg\s*:=\s*'(sum|count|increase|delta|integral|duration)'/i;
const beyondTotals = /\)\s*\/|\(\s*distinct\b|\b(over|avg|min|max|median|(arg_|quantile|stddev)\w*)\s*\(/i;

/** @type {import("./source.js").Source<Row[]>} */
export const sql = {
  requests: (query) => [{ path: "/sql", method: "POST", body: bodyOf(query) }],

  async fetch([sent], _query, signal) {
    return { response: await request(sent.path, { ...sent, signal, reviver: keepDigits }) };
  },

  series(rows, query) {
    const step = hasWindows(query) ? widthOf(windowOf(query)) : undefined;
    const cut = partialTimes(query);
    const summable = hasWindows(query) && sql.addsOverTime(query) && !beyondTotals.test(query.sql);
    return named(ofRows(rows).map((one) => ({
      ...one, step, summable, partial: [...cut, ...withoutFalseCuts(one.partial, query)],
      provisional: one.partial.length > 0, collapsed: one.points.length - new Map(one.points).size,
    })), query);
  },

  values: (rows, { view }) => ofRows(rows, null).map(({ points, ...one }) => {
    if (view !== "stat") {
      return { ...one, samples: points.map(([time, value]) => ({ value, time: time ?? undefined })) };
    }
    const [, newest] = points.reduce((a, b) => (Number(b[0]) >= Number(a[0]) ? b : a));
    return { ...one, samples: [{ value: newest }], collapsed: points.length - 1 };
  }),

  rows: (rows) => rows,
  total: async (_query, { received }) => received,
  caveats: async (query, signal) => await translationCaveats(query, signal) ?? windowCaveats(query),
  addsOverTime: (query) => hasTotal.test(query.sql),
  isOrdered: () => true,
  canAlert: () => false,
};

/**
 * bodyOf fills in $from, $to, $window, $window_zone and $bucket, and the variables of PromQL for promql().
 * @param {Query} query
 */
function bodyOf(query) {
  const { from, to } = range(query);
  const window = windowOf(query);
  const timestamp = (/** @type {string} */ text) => `TIMESTAMP '${text.replace("T", " ").replace("Z", "")}'`;
  const width = `INTERVAL ${window in monthsIn ? `${monthsIn[window]} MONTH` : `${widthOf(window) / 1000} SECOND`}`;
  const zone = literal(isLocal(window) ? zoneName() : "UTC");
  const bucket = `time_bucket(${width}, ${isLocal(window) ? `local_time(time, ${zone})` : "time"})`;
  /** @type {Record<string, string>} */
  const values = { from: timestamp(iso(from)), to: timestamp(isoEnd(to)), window: width, window_zone: zone, bucket };
  /** @type {(text: string) => string} */
  const inPromQL = (text) => fillVariables(text, query);
  /** @type {(text: string) => string} */
  const inSQL = (text) => inPromQL(text).replace(/\$(from|to|window|window_zone|bucket)\b/g, (_, name) => values[name]);
  return requestOf(query, { inSQL, inPromQL });
}

/** @param {unknown} value */
const isTime = (value) => typeof value === "string" && /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d/.test(value);

/**
 * timeOf takes a time without an offset, as from local_time(), for one of the zone in use, so it is shown as written.
 * @param {string} text
 */
const timeOf = (text) => (/T[\d:.]+$/.test(text) ? whenShown(Date.parse(`${text}Z`)) : Date.parse(text));

/**
 * ofRows makes a series for each numeric column and each combination of strings. The first time column gives the
 * times, and a column partial, as aggregate() has it, marks some of them.
 * @param {Row[]} rows
 * @param {null} [untimed] keeps the rows without a time, which cannot be drawn
 * @returns {{ metric: string, labels: object, key: string, points: [number | null, number | null][],
 *   partial: number[] }[]}
 */
function ofRows(rows, untimed) {
  const columns = Object.keys(rows[0] ?? {});
  /** @param {(value: unknown) => boolean} test */
  const has = (test) => columns.filter((c) => rows.some((row) => test(row[c])));
  const [time] = has(isTime);
  const numbers = has(isNumber);
  const strings = has((value) => typeof value === "string" && !isTime(value));
  const series = new Map();
  for (const row of rows) {
    const at = isTime(row[time]) ? timeOf(String(row[time])) : untimed;
    if (at === undefined) continue;
    const labels = Object.fromEntries(strings.map((c) => [c, row[c] ?? ""]));
    for (const column of numbers) {
      const key = keyOf(labels, numbers.length > 1 ? column : "");
      if (!series.has(key)) series.set(key, { metric: column, labels, key, points: [], partial: [] });
      if (row.partial === true) series.get(key).partial.push(at);
      series.get(key).points.push([at, row[column] === null ? null : Number(row[column])]);
    }
  }
  return [...series.values()];
}

/**
 * windowCaveats warns where a date would be read as the name of a calendar window that it is not.
 * @param {Query} query
 */
function windowCaveats(query) {
  if (!isLocal(windowOf(query)) || !/time_bucket\(\s*\$window\s*,\s*time\s*\)/i.test(query.sql)) return [];
  return ["time_bucket($window, time) has windows in UTC. For those of your zone write $bucket."];
}
