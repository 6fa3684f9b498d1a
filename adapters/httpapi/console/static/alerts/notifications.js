// @ts-check
// Who was told: the outcomes of notifications, and beside them the silences that held others back.

import { now, request, url } from "../base/api.js";
import { count, moment, tags } from "../base/format.js";
import { iso } from "../query/range.js";
import { el } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { patch } from "../widgets/inplace.js";
import { compile, writeMatchers } from "./matchers.js";

/**
 * @typedef {Record<string, string>} Labels
 * @typedef {{ labels: Labels, status: string }} SentAlert
 * @typedef {object} Notification as /alerts/notifications has it
 * @property {string} time
 * @property {string} first_attempt
 * @property {string} receiver
 * @property {string} integration
 * @property {"delivered" | "failed" | "withheld"} result
 * @property {string} [cause]
 * @property {number} attempts
 * @property {SentAlert[]} alerts
 * @property {number} [unlisted_alerts]
 * @typedef {{ startsAt: string, endsAt: string, createdBy: string, token?: string, comment: string,
 *   matchers: object[] }} Silence
 * @typedef {{ state: string, activeAt: string, routedLabels: Labels }} ActiveAlert
 * @typedef {{ time: number, kind: string, word: string, who: string, what: string, detail: string }} Entry
 */

const listedMax = { card: 4, history: 500, alerts: 3 };
const reloadAfter = 10_000; // milliseconds
const webhookName = "ALERT_WEBHOOK_URL";
const kinds = { delivered: "good", failed: "bad", withheld: "poor" };

/**
 * @param {Record<string, string | number | undefined>} parameters
 * @param {AbortSignal} signal
 * @returns {Promise<{ notifications: Notification[], truncated: boolean }>}
 */
const fetchNotifications = (parameters, signal) =>
  request(url("/alerts/notifications", Object.entries(parameters)), { signal });

/** @param {Silence} silence */
export const authorOf = ({ createdBy, token }) => (createdBy || "somebody") + (token ? ` (token ${token})` : "");

/**
 * isCancelled reports whether a planned silence was ended before it began, and so has silenced nothing.
 * @param {Silence} silence
 */
export const isCancelled = ({ startsAt, endsAt }) => Date.parse(startsAt) >= Date.parse(endsAt);

/** @param {SentAlert} alert */
const alertText = ({ status, labels: { alertname, ...labels } }) => `${status} ${alertname} ${tags(labels)}`.trim();

/**
 * @param {Notification} notification
 * @returns {Entry}
 */
function entryOf(notification) {
  const { time, receiver, integration, result, cause = "", attempts, alerts } = notification;
  const named = alerts.slice(0, listedMax.alerts).map(alertText);
  const more = alerts.length + (notification.unlisted_alerts ?? 0) - named.length;
  const first = moment(Date.parse(notification.first_attempt));
  const repeated = attempts > 1 ? ` (${count(attempts)} attempts since ${first})` : "";
  return {
    time: Date.parse(time), kind: kinds[result], word: result, detail: cause + repeated,
    who: receiver === webhookName ? "to the webhook" : `to ${receiver} by ${integration}`,
    what: [...named, ...more > 0 ? [`${count(more)} more`] : []].join("; "),
  };
}

/**
 * @param {Silence} silence
 * @returns {Entry}
 */
const entryOfSilence = (silence) => ({
  time: Date.parse(silence.startsAt), kind: "", word: "silenced", what: writeMatchers(silence.matchers),
  who: `by ${authorOf(silence)} until ${moment(Date.parse(silence.endsAt))}`, detail: silence.comment,
});

/** @param {Entry[]} entries */
function entryList(entries) {
  return el("ul", { class: "notifications" }, entries.map(({ time, kind, word, who, what, detail }) => el("li", {},
    el("span", { class: "soft" }, moment(time)), el("span", { class: `state ${kind}` }, word),
    el("div", {}, el("p", {}, who), what !== "" && el("p", { class: "soft" }, what),
      detail !== "" && el("p", { class: kind === "bad" ? "problem" : "soft" }, detail)))));
}

/**
 * notificationHistory returns the section of the History view, or null for a token with a selector.
 * @param {TimeRange} range
 * @param {{ name: string, labels: Labels } | undefined} alert the only one to show
 * @param {AbortSignal} signal
 */
export async function notificationHistory({ from, to }, alert, signal) {
  const section = (/** @type {unknown[]} */ ...children) =>
    el("section", { class: "told" }, el("h2", {}, "Notifications and silences"), ...children);
  let notifications;
  let truncated;
  /** @type {Silence[]} */
  let silences;
  try {
    const parameters = { from: iso(from), to: iso(to), alertname: alert?.name, limit: listedMax.history };
    [{ notifications, truncated }, silences] = await Promise.all([
      fetchNotifications(parameters, signal), request("/api/v2/silences", { signal }),
    ]);
  } catch (cause) {
    const failure = /** @type {Error & { status?: number }} */ (cause);
    return failure.status === 403 ? null : section(el("p", { class: "problem" }, reasonOf(failure)));
  }
  silences = silences.filter((silence) =>
    !isCancelled(silence) && Date.parse(silence.startsAt) <= to && Date.parse(silence.endsAt) >= from);
  if (alert !== undefined) {
    // Relabelling may have added labels, or dropped some.
    const isOwn = (/** @type {SentAlert} */ { labels }) => labels.alertname === alert.name &&
      Object.entries(alert.labels).every(([name, value]) => (labels[name] ?? value) === value);
    notifications = narrowed(notifications, isOwn);
    const labels = { ...notifications[0]?.alerts[0]?.labels, ...alert.labels, alertname: alert.name };
    silences = silences.filter((silence) => mayMatch(silence, labels));
  }
  const entries = [...notifications.map(entryOf), ...silences.map(entryOfSilence)].sort((a, b) => b.time - a.time);
  return section(
    truncated && el("p", { class: "alarm" }, "Only the newest notifications are shown. Choose a shorter range."),
    entries.length > 0 && entryList(entries),
    el("p", { class: "soft" },
      notifications.length === 0 && !truncated && "No notification is recorded in this range. ",
      "Notifications are kept for 7 days, and silences for 5 days after their end."));
}

/**
 * narrowed keeps only some alerts of the notifications. One that does not list all of its alerts may have had them.
 * @param {Notification[]} notifications
 * @param {(alert: SentAlert, notification: Notification) => boolean} isOwn
 */
function narrowed(notifications, isOwn) {
  return notifications.map((one) => ({ ...one, alerts: one.alerts.filter((alert) => isOwn(alert, one)) }))
    .filter((one) => one.alerts.length > 0 || one.unlisted_alerts);
}

/**
 * @param {Silence} silence
 * @param {Labels} labels
 */
function mayMatch({ matchers }, labels) {
  try {
    return compile(matchers)(labels);
  } catch {
    return true; // the browser cannot evaluate its pattern
  }
}

/** @param {Labels} labels */
const keyOf = (labels) => JSON.stringify(Object.entries(labels).sort());

/** FailingDeliveries knows, from one request for all cards, whose last notification of each alert has failed. */
export class FailingDeliveries {
  /** @type {Map<string, Map<string, Notification>>} the newest, by the labels of an alert and by integration */
  #newest = new Map();
  #dueAt = 0;
  #signal;
  #onChange;

  /**
   * @param {AbortSignal} signal
   * @param {() => void} onChange
   */
  constructor(signal, onChange) {
    this.#signal = signal;
    this.#onChange = onChange;
  }

  /**
   * load keeps the previous outcomes after a failure, which an open card reports.
   * @param {ActiveAlert[]} alerts
   */
  async load(alerts) {
    const firing = alerts.filter(({ state }) => state === "firing");
    if (firing.length === 0 || now() < this.#dueAt) return;
    this.#dueAt = Infinity;
    const from = firing.reduce((first, { activeAt }) => Math.min(first, Date.parse(activeAt)), Infinity);
    const response = await fetchNotifications({ from: iso(from), limit: listedMax.history }, this.#signal)
      .catch(() => undefined);
    this.#dueAt = now() + reloadAfter;
    if (response === undefined) return;
    this.#newest = new Map();
    for (const notification of response.notifications.reverse()) { // now the oldest is first
      for (const { labels } of notification.alerts) {
        const key = keyOf(labels);
        const integration = JSON.stringify([notification.receiver, notification.integration]);
        this.#newest.set(key, (this.#newest.get(key) ?? new Map()).set(integration, notification));
      }
    }
    this.#onChange();
  }

  /**
   * receiversOf returns the sorted names of the receivers that fail for any of the alerts.
   * @param {ActiveAlert[]} alerts
   */
  receiversOf(alerts) {
    const failed = alerts.flatMap(({ routedLabels, activeAt }) =>
      [...this.#newest.get(keyOf(routedLabels))?.values() ?? []]
        .filter(({ result, time }) => result === "failed" && Date.parse(time) >= Date.parse(activeAt)));
    const names = failed.map(({ receiver }) => (receiver === webhookName ? "the webhook" : receiver));
    return [...new Set(names)].sort();
  }
}

/** CardNotifications shows the newest notifications about the firing alerts of a card. */
export class CardNotifications {
  root = el("div", { class: "told" });
  #dueAt = 0;
  #signal;

  /** @param {AbortSignal} signal */
  constructor(signal) {
    this.#signal = signal;
  }

  /** @param {ActiveAlert[]} alerts */
  async show(alerts) {
    const firing = alerts.filter(({ state }) => state === "firing");
    this.root.hidden = firing.length === 0;
    if (firing.length === 0 || now() < this.#dueAt) return;
    this.#dueAt = Infinity;
    const began = new Map(firing.map(({ routedLabels, activeAt }) => [keyOf(routedLabels), Date.parse(activeAt)]));
    const from = [...began.values()].reduce((a, b) => Math.min(a, b));
    try {
      const parameters = { from: iso(from), alertname: firing[0].routedLabels.alertname, limit: 100 };
      const { notifications, truncated } = await fetchNotifications(parameters, this.#signal);
      const own = narrowed(notifications,
        ({ labels }, { time }) => Date.parse(time) >= Number(began.get(keyOf(labels))));
      const entries = own.slice(0, listedMax.card).map((one) =>
        ({ ...entryOf(one), what: alerts.length === 1 ? "" : `${count(one.alerts.length)} of these alerts` }));
      const all = url("#/alerts", [["view", "history"], ["from", iso(from)]]);
      patch(this.root, entries.length > 0 && entryList(entries), el("p", { class: "soft" },
        own.length > entries.length || truncated ? el("a", { href: all }, "Earlier notifications") :
          entries.length === 0 && "No notification is recorded yet."));
    } catch (failure) {
      patch(this.root, el("p", { class: "problem" }, "The notifications cannot be loaded. ",
        reasonOf(/** @type {Error} */ (failure))));
    }
    this.#dueAt = now() + reloadAfter;
  }
}
