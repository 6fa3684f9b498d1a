// One alert: what it says, where it goes, and what holds it back.

import { now, url } from "../base/api.js";
import { duration, moment, number, units } from "../base/format.js";
import { writer } from "../base/zone.js";
import { el } from "../widgets/dom.js";
import { isTrial } from "../widgets/status.js";
import { matchersOf, writeMatchers } from "./matchers.js";
import { firstClick } from "./silenceform.js";

const runbookNames = ["runbook_url", "runbook", "playbook_url", "playbook"];
const routingDelay = 15_000; // milliseconds, beyond the interval of its group, until a new alert must be routed

const shortMoment = writer({ month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", hourCycle: "h23" });

export const silencesAddress = (search) => url("#/alerts", [["view", "silences"], ["find", search]]);

const except = (pairs, common) =>
  Object.fromEntries(Object.entries(pairs).filter(([name]) => !Object.hasOwn(common, name)));

// alertRow omits the labels, annotations and destination in common, which the card shows once.
export function alertRow(alert, { common, feed, onSilence }) {
  const { summary, ...annotations } = except(alert.annotations, common.annotations);
  const since = Date.parse(alert.activeAt);
  const value = Number(alert.value);
  const state = alert.keepFiringSince ? "still firing" : alert.state;
  return el("li", { "data-key": alert.key },
    el("div", { class: "alert-text" },
      summary !== undefined && el("p", { class: "alert-summary", "data-key": "summary" }, summary),
      annotationList(annotations),
      labelList(except(alert.routedLabels, common.labels)),
      el("p", { class: "alert-facts soft", "data-key": "facts" },
        el("span", { title: moment(since) }, `${state}, began ${shortMoment(since)}`),
        alert.value !== undefined &&
          el("span", { title: alert.value }, `value ${Number.isFinite(value) ? number(value) : alert.value}`),
        alert.state === "firing" && !common.destination && destinations([alert], feed),
        feed.hosts.has(alert.labels.instance) && el("a", { href: hostAddress(alert) }, "Host dashboard"),
        externalLink(alert.generatorURL, "Source")),
      suppressions(alert, feed)),
    onSilence &&
      el("button", { type: "button", class: "quiet needs-silence", onclick: firstClick(() => onSilence(alert.key)) },
        "Silence"));
}

// hostAddress shows the hour before an alert began, and up to an hour after that.
function hostAddress({ labels, activeAt }) {
  const began = Date.parse(activeAt);
  const time = (ms) => new Date(ms).toISOString();
  const to = began + units.h < now() ? time(began + units.h) : "now";
  return url("#/dashboards",
    [["name", "Hosts"], ["var-instance", labels.instance], ["from", time(began - units.h)], ["to", to]]);
}

// externalLink returns null unless address is that of a web page.
function externalLink(address, text) {
  if (!/^https?:\/\/\S+$/i.test(address?.trim() ?? "")) return null;
  return el("a", { href: address.trim(), rel: "noreferrer", target: "_blank", "data-key": text }, text);
}

export function annotationList(annotations) {
  const order = (name) => ["description", "summary"].indexOf(name);
  const entries = Object.entries(annotations).sort(([a], [b]) => order(b) - order(a));
  return entries.length > 0 && el("div", { class: "annotations", "data-key": "annotations" },
    entries.map(([name, text]) => {
      if (order(name) >= 0) return el("p", {}, text);
      const link = externalLink(text, runbookNames.includes(name) ? "Runbook" : name);
      return el("p", {}, link ?? [el("span", { class: "soft" }, `${name}: `), text]);
    }));
}

// labelList omits the name, which is in the head of the card.
export function labelList({ alertname, ...labels }) {
  const items = Object.entries(labels).flatMap(([name, value]) => [el("code", {}, `${name}=${value}`), " "]);
  return items.length > 0 && el("p", { class: "alert-labels", "data-key": "labels" }, items);
}

// suppressionCounts returns [word, count] for each way in which some of the alerts are suppressed.
export function suppressionCounts(alerts) {
  return [["silenced", "silencedBy"], ["inhibited", "inhibitedBy"], ["muted", "mutedBy"]]
    .map(([word, key]) => [word, alerts.filter((alert) => alert[key].length > 0).length])
    .filter(([, count]) => count > 0);
}

function suppressions({ silencedBy, inhibitedBy, mutedBy }, feed) {
  const line = (key, word, ...text) => el("p", { class: "soft", "data-key": key },
    el("span", { class: "suppressed" }, word), " ", ...text);
  const silenced = (id) => {
    const silence = feed.silences?.get(id);
    if (silence === undefined) return line(id, "silenced");
    const until = Date.parse(silence.endsAt);
    const text = `by ${silence.createdBy || "somebody"} until ${shortMoment(until)}`;
    return line(id, "silenced", el("a", { href: silencesAddress(id) }, text),
      ` (${duration(Math.max(1000, until - now()))} left)`, silence.comment && `: ${silence.comment}`);
  };
  const inhibited = (fingerprint) => {
    const source = feed.byFingerprint.get(fingerprint);
    if (source === undefined) return line(fingerprint, "inhibited", "by another alert");
    const href = url("#/alerts", [["find", writeMatchers(matchersOf(source.routedLabels))]]);
    const text = [source.name, source.labels.instance].filter(Boolean).join(" on ");
    return line(fingerprint, "inhibited", el("a", { href }, `by ${text}`));
  };
  return [...silencedBy.map(silenced), ...inhibitedBy.map(inhibited),
    mutedBy.length > 0 && line("muted", "muted", `by the time interval ${mutedBy.join(", ")}`)];
}

// destinations says where firing alerts are sent unless they are suppressed, and how many of them go nowhere. If
// all alerts do, the page says so once.
export function destinations(alerts, feed) {
  if (!feed.delivery?.notifies) return null;
  const names = new Set();
  const reasons = new Set();
  let lost = 0;
  for (const alert of alerts) {
    const { to = [], reason } = destinationsOf(alert, feed);
    to.forEach((name) => names.add(name));
    if (reason === undefined) continue;
    reasons.add(reason);
    lost++;
  }
  const subject = lost === alerts.length ? "reaches" : `${lost.toLocaleString("en")} of them: reaches`;
  return el("span", { class: "soft destinations", "data-key": "destinations" },
    names.size > 0 && el("span", {}, `${isTrial() ? "would go " : ""}to ${[...names].sort().join(", ")}`),
    lost > 0 && el("span", { class: "unrouted" }, `${subject} no receiver (${[...reasons].sort().join("; ")})`));
}

// goAlike reports whether all firing alerts have the same destinations.
export function goAlike(alerts, feed) {
  const firing = feed.delivery?.notifies ? alerts.filter(({ state }) => state === "firing") : [];
  return new Set(firing.map((alert) => JSON.stringify(destinationsOf(alert, feed)))).size <= 1;
}

function destinationsOf({ fingerprint, receivers, rule, activeAt }, { delivery, incomplete, groups }) {
  if (fingerprint === undefined) {
    const due = Date.parse(activeAt) + (rule.duration + rule.interval) * 1000 + routingDelay;
    return now() < due || incomplete ? {} : { reason: "dropped or merged by alert_relabel_configs" };
  }
  const to = receivers.filter((name) => !delivery.emptyReceivers.includes(name));
  // Posted alerts go only to the router. Without the rules, they cannot be told from others.
  const mayBeOfRule = rule !== undefined || groups === undefined;
  if (mayBeOfRule && delivery.webhook) to.push("the webhook");
  if (mayBeOfRule && delivery.alertmanagers) to.push("the external Alertmanager");
  if (to.length > 0 || receivers.length === 0) return { to };
  return { reason: `${receivers.join(", ")} has no integration` };
}
