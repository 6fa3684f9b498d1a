// @ts-check
// The link from a chart of events to their sum.

import { takesEventsForGauge } from "../query/caveats.js";
import { keepsSeries, newFunction } from "../query/functions.js";
import { lookAfterEdit } from "../query/look.js";
import { differingKeys } from "../query/naming.js";
import { address, together } from "../query/query.js";
import { el } from "../widgets/dom.js";

/**
 * sumLink returns null unless a query takes events for a gauge. The sum keeps its series apart if all are shown.
 * @param {Query[]} before the queries that have run
 * @param {number} index of the query
 * @param {{ series: { labels: object }[], incomplete: boolean }} result
 */
export function sumLink(before, index, { series, incomplete }) {
  const query = before[index];
  if (!takesEventsForGauge(query)) return null;
  const by = keepsSeries(query) && !incomplete ? differingKeys(series).join() : query.by;
  const after = before.map((one) => (one === query ? { ...one, ...newFunction("sum"), by, promql: "", sql: "" } : one));
  return el("a", { href: address({ ...together(after), ...lookAfterEdit(before, after) }) }, "Show the sum");
}
