// @ts-check
// The names of hosts. They are looked up for display, because a join would change the labels of a panel's alerts.

import { request, url } from "../base/api.js";
import { units } from "../base/format.js";
import { iso } from "./range.js";

const maxAge = 10 * units.s; // so that the panels of one refresh share a request
const deadline = 10; // seconds
const meaningless = /^(|localhost(\.localdomain)?|[0-9a-f]{12})$/; // the last is the ID of a container

/** @type {{ path: string, expires: number, names: Promise<Map<string, string>> } | undefined} */
let latest;

/**
 * fetchHostNames returns names by instance. It returns none if it fails, since the instance also identifies a host.
 * @param {TimeRange} range
 */
export function fetchHostNames({ from, to }) {
  const start = Math.floor(Math.min(from, to - units.d) / units.h) * units.h; // a host that is down reports no name
  const end = Math.ceil(to / units.h) * units.h;
  const path = url("/api/v1/series", [["match[]", "node_uname_info"], ["start", iso(start)], ["end", iso(end)]]);
  if (latest === undefined || latest.path !== path || latest.expires < performance.now()) {
    const names = request(path, { deadline }).then(({ data }) => namesOf(data), () => new Map());
    latest = { path, names, expires: performance.now() + maxAge };
  }
  return latest.names;
}

/**
 * namesOf omits an instance that had several names.
 * @param {Record<string, string>[]} series of node_uname_info
 */
function namesOf(series) {
  /** @type {Map<string, string>} */
  const names = new Map();
  for (const { instance, nodename = "" } of series) {
    names.set(instance, (names.get(instance) ?? nodename) === nodename ? nodename : "");
  }
  return new Map([...names].filter(([, name]) => !meaningless.test(name)));
}
