// The card of a rule: its alerts, what they have in common, and its chart.

import { now } from "../base/api.js";
import { duration } from "../base/format.js";
import { el } from "../widgets/dom.js";
import { patch } from "../widgets/inplace.js";
import { ruleAddress } from "../widgets/rulelinks.js";
import { AlertChart } from "./alertchart.js";
import { severityBadge } from "./alertlist.js";
import { alertRow, annotationList, destinations, goAlike, labelList, suppressionCounts } from "./alertrow.js";
import { commonPairs, matchersOf } from "./matchers.js";
import { CardNotifications } from "./notifications.js";
import { editSilence, firstClick } from "./silenceform.js";

const rowsAtFirst = 5;
const rowsPerClick = 100;

export class AlertCard {
  #rowsMax = rowsAtFirst;

  constructor(feed, signal, { open, failing }) {
    this.feed = feed;
    this.failing = failing;
    this.chart = new AlertChart(signal);
    this.told = new CardNotifications(signal);
    this.head = el("summary");
    this.rows = el("div", { class: "alert-list" });
    this.about = el("div", { class: "about-rule" });
    this.details = el("details", { class: "alert", open, ontoggle: () => this.show(this.alerts) }, this.head,
      el("div", { class: "alert-body" }, el("div", {}, this.rows, this.told.root),
        el("div", { class: "alert-rule" }, this.about, this.chart.root)));
    // A summary is itself a button, so this one is its sibling.
    const onclick = firstClick(() => this.#silenceAll());
    this.silence = el("button", { type: "button", class: "quiet needs-silence", onclick });
    this.root = el("section", { class: "alert-card" }, this.details, this.silence);
  }

  close() {
    this.chart.close();
  }

  // show updates the card with the sorted alerts of one rule, or the posted ones of one name, and returns its element.
  show(alerts) {
    this.alerts = alerts;
    const { name, rule } = alerts[0];
    patch(this.silence, alerts.length === 1 ? "Silence" : "Silence all");
    this.silence.ariaLabel = `${this.silence.textContent}: ${name}`;
    patch(this.head, head(alerts, this.feed, this.failing));
    if (!this.details.open) return this.root;
    this.#showRows();
    this.told.show(this.feed.hasNotifications ? alerts : []);
    patch(this.about, aboutRule(rule, this.feed));
    this.chart.root.hidden = rule === undefined;
    if (rule !== undefined) this.chart.show(rule.query, alerts);
    return this.root;
  }

  #showRows() {
    const { alerts, feed } = this;
    const commonOf = (key) => (alerts.length === 1 ? {} : commonPairs(alerts.map((alert) => alert[key])));
    const common = {
      labels: commonOf("routedLabels"), annotations: commonOf("annotations"), destination: goAlike(alerts, feed),
    };
    const more = alerts.length - this.#rowsMax;
    const onclick = () => {
      const first = this.#rowsMax;
      this.#rowsMax += rowsPerClick;
      this.#showRows();
      this.rows.querySelectorAll("li")[first]?.querySelector("button")?.focus({ preventScroll: true });
    };
    const silenceByKey = (key) => this.#silenceOne(this.alerts.find((alert) => alert.key === key));
    const onSilence = alerts.length > 1 && silenceByKey; // a single alert has the card's button
    const next = more > rowsPerClick ? `${rowsPerClick} more of ${more.toLocaleString("en")}` : `${more} more`;
    patch(this.rows,
      el("div", { class: "alert-common" }, annotationList(common.annotations), labelList(common.labels)),
      el("ul", {}, alerts.slice(0, this.#rowsMax).map((alert) => alertRow(alert, { common, feed, onSilence }))),
      more > 0 && el("button", { type: "button", class: "quiet", onclick }, `Show ${next}`));
  }

  #silenceOne(alert) {
    editSilence({ matchers: matchersOf(alert.routedLabels) }, this.feed);
  }

  #silenceAll() {
    if (this.alerts.length === 1) this.#silenceOne(this.alerts[0]);
    else editSilence({ matchers: matchersOf(identifyingLabels(this.alerts)) }, this.feed);
  }
}

// identifyingLabels returns the labels that select the present and future alerts of a rule: the name, and the rule's
// constant labels, which tell it from others of that name. They are taken after relabelling, as silences see them.
function identifyingLabels(alerts) {
  const routed = alerts.filter((alert) => alert.fingerprint !== undefined);
  const common = commonPairs((routed.length > 0 ? routed : alerts).map((alert) => alert.routedLabels));
  if (common.alertname === undefined) return common;
  const isConstant = (name) => alerts[0].rule?.labels[name]?.includes?.("{{") === false;
  return Object.fromEntries(Object.entries(common).filter(([name]) => name === "alertname" || isConstant(name)));
}

function head(alerts, feed, failing) {
  const firing = alerts.filter((alert) => alert.state === "firing");
  const pending = alerts.length - firing.length;
  const counted = (n, word) => n > 0 && (alerts.length === 1 ? word : `${n.toLocaleString("en")} ${word}`);
  const first = alerts.reduce((least, alert) => Math.min(least, Date.parse(alert.activeAt)), Infinity);
  const states = [counted(firing.length, "firing"), counted(pending, "pending")].filter(Boolean).join(", ");
  const failed = failing.receiversOf(firing);
  const severities = [...new Set(alerts.map((alert) => alert.severity))].slice(0, 3);
  return [
    ...severities.map(severityBadge),
    el("b", {}, alerts[0].name),
    el("span", { class: "soft" }, `${states} · ${duration(Math.max(1000, now() - first))}`),
    ...suppressionCounts(alerts).map(([word, n]) =>
      el("span", { class: "suppressed", "data-key": word }, counted(n, word))),
    destinations(firing, feed),
    failed.length > 0 &&
      el("span", { class: "state bad", "data-key": "failing" }, `delivery to ${failed.join(", ")} failed`),
    alerts.length === 1 && el("span", { class: "gist" }, alerts[0].annotations.summary),
  ];
}

function aboutRule(rule, feed) {
  if (rule === undefined) {
    return feed.groups !== undefined && el("p", { class: "soft" },
      "No rule has these alerts. A program has posted them to /api/v2/alerts, or their rule has just been removed.");
  }
  const notes = [
    rule.duration > 0 && `fires after ${duration(rule.duration * 1000)}`,
    rule.keepFiringFor > 0 && `keeps firing for ${duration(rule.keepFiringFor * 1000)}`,
    el("a", { href: ruleAddress(rule.file, rule.group, rule.name, rule.nth) }, "Edit the rule"),
  ];
  return [
    el("code", {}, rule.query),
    el("span", { class: "soft" }, notes.filter(Boolean).flatMap((note, i) => (i === 0 ? [note] : [" · ", note]))),
    rule.lastError && el("p", { class: "problem" }, rule.lastError),
    rule.warning && el("p", { class: "problem" }, rule.warning),
  ];
}
