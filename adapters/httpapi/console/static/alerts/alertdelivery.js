// @ts-check
// Whether an alert would reach anybody.

import { request } from "../base/api.js";
import { el } from "../widgets/dom.js";

/**
 * The field delivery of /api/v2/status, and in `notifies` whether any of its ways leads to somebody.
 * @typedef {object} Delivery
 * @property {boolean} router
 * @property {boolean} webhook
 * @property {boolean} alertmanagers
 * @property {string[]} emptyReceivers
 * @property {boolean} notifies
 */

/**
 * @param {{ signal: AbortSignal, deadline: number }} options
 * @returns {Promise<Delivery>}
 */
export async function fetchDelivery(options) {
  const { delivery, config } = await request("/api/v2/status", options);
  // The node writes this YAML, with the receiver of each route on a line. A restricted token gets none of it.
  const routed = new Set([...config.original.matchAll(/^[ -]*receiver: (.*)$/gm)].map(([, name]) => name));
  const discardsAll = routed.size > 0 && routed.size === delivery.emptyReceivers.length;
  return { ...delivery, notifies: (delivery.router && !discardsAll) || delivery.webhook || delivery.alertmanagers };
}

/**
 * Returns a warning with the next step if alerts are known to notify nobody, and otherwise null.
 * @param {Delivery} [delivery]
 */
export function noReceiverNotice(delivery) {
  if (delivery === undefined || delivery.notifies) return null;
  const code = (/** @type {string} */ text) => el("code", {}, text);
  const step = delivery.router
    ? ["All routes of ", code("ALERTMANAGER_CONFIG"), " lead to empty receivers. Give one an integration, such as ",
      code("slack_configs"), "."]
    : ["Start the nodes with ", code("ALERTMANAGER_CONFIG"), " or ", code("ALERT_WEBHOOK_URL"),
      ", or name a reachable Alertmanager in prometheus.yml."];
  return el("p", { class: "alarm" }, el("strong", {}, "Alerts notify nobody."), step,
    " Then try it with ", code("raftmetrics alerts test"), ".");
}
