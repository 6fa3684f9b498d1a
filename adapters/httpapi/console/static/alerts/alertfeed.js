// What the views of alerts and silences show, kept up to date by polling.

import { health, now, request } from "../base/api.js";
import { moment } from "../base/format.js";
import { el, every } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { countWatchedHosts } from "./alerthosts.js";
import { loadAlerts } from "./alertlist.js";
import { compile } from "./matchers.js";

const pollSeconds = 5;
const hostsSeconds = 60;
const problemsAtFirst = 3;

// The problems in /health that keep alerts from firing or from being delivered.
const alertingProblems = new RegExp("^(matchers_outdated|ranges_too_short|routing_fails|notifications_\\w+|" +
  "file_refused|template_fails|monitoring_unassigned)$");

export class AlertFeed {
  alerts = null; // as of loadAlerts, like the next four; null until they are known
  groups;
  delivery;
  restricted = false;
  incomplete = false;
  byFingerprint = new Map();
  silences = null; // by ID, in the API's order; null unless they are known
  silencesFailure = null;
  hosts = new Set(); // the instances that the Hosts dashboard has
  watchedHosts; // as of countWatchedHosts
  #alertProblems = [];
  #healthProblems = [];
  #trial = [];
  #listeners = new Set();
  #signal;
  #started = 0; // the number of polls
  #applied = 0;
  #loadedAt = 0;
  #hostsDueAt = 0;

  constructor(signal) {
    this.#signal = signal;
    every(pollSeconds, signal, () => this.refresh());
  }

  // subscribe calls listener after each change, and returns a function that ends that.
  subscribe(listener) {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #notify() {
    if (this.#signal.aborted) return;
    for (const listener of this.#listeners) listener();
  }

  async refresh() {
    const signal = this.#signal;
    const poll = ++this.#started;
    const [loaded, silences, report] = await Promise.allSettled([
      loadAlerts(signal), request("/api/v2/silences", { signal, deadline: 20 }), health({ signal, deadline: 20 }),
      this.#loadHosts(),
    ]);
    this.watchedHosts = await countWatchedHosts(loaded.value?.groups, signal);
    if (poll < this.#applied) return; // it may predate a change that the page already shows
    this.#applied = poll;
    this.silencesFailure = silences.reason ?? null;
    if (silences.value) this.silences = new Map(silences.value.map((silence) => [silence.id, silence]));
    const alerting = (report.value?.problems ?? []).filter(({ code }) => alertingProblems.test(code));
    this.#healthProblems = [...new Set(alerting.map(({ message }) => message).filter(Boolean))];
    this.#trial = (report.value?.problems ?? []).filter(({ code }) => code === "trial_mode")
      .map(({ message }) => message).filter(Boolean);
    if (loaded.reason) {
      const age = this.alerts === null ? "" : ` This page shows the alerts of ${moment(this.#loadedAt)}.`;
      this.#alertProblems = [["The alerts cannot be loaded. ", loaded.reason, age]];
    } else {
      this.#use(loaded.value);
    }
    this.#notify();
  }

  #use({ alerts, problems, groups, delivery, restricted, incomplete }) {
    Object.assign(this, { alerts, groups, delivery, restricted, incomplete });
    this.#alertProblems = problems;
    this.#loadedAt = now();
    this.byFingerprint = new Map(alerts.map((alert) => [alert.fingerprint, alert]));
    // The API says nothing of pending or dropped alerts, but whoever silences one needs to see the effect.
    const unrouted = alerts.filter((alert) => alert.fingerprint === undefined);
    for (const silence of this.silences?.values() ?? []) {
      if (silence.status.state !== "active") continue;
      for (const alert of matching(silence, unrouted) ?? []) alert.silencedBy.push(silence.id);
    }
  }

  // #loadHosts is part of a refresh, because a link that came later would move the rows below it. After a failure the
  // page lacks only those links.
  async #loadHosts() {
    if (performance.now() < this.#hostsDueAt) return;
    const path = "/api/v1/label/instance/values?match[]=node_uname_info";
    this.hosts = new Set((await request(path, { signal: this.#signal, deadline: 3 })).data);
    this.#hostsDueAt = performance.now() + 1000 * hostsSeconds;
  }

  // problems are the reasons why alerts may be missing from the list, or may not be delivered.
  get problems() {
    return [...this.#alertProblems, ...this.#healthProblems];
  }

  // hasNotifications is true if the cluster records its notifications, and the token may read them.
  get hasNotifications() {
    return !this.restricted && Boolean(this.delivery?.router || this.delivery?.webhook);
  }

  // notifiesNobody is true if a firing alert is known to reach nobody.
  get notifiesNobody() {
    return this.#trial.length > 0 || this.delivery?.notifies === false;
  }

  problemList() {
    const show = (part) => (part instanceof Error ? reasonOf(part) : part);
    const items = [...this.#trial, ...this.problems]
      .map((parts) => el("p", { class: "problem" }, [parts].flat().map(show)));
    const more = items.splice(problemsAtFirst);
    return [...items, more.length > 0 && el("details", {}, el("summary", {}, `${more.length} more`), more)];
  }

  // silenceCaveat warns that silences do not apply to external Alertmanagers, if there are any.
  silenceCaveat() {
    return this.delivery?.alertmanagers && el("p", { class: "alarm" },
      "A silence made here does not reach your external Alertmanager, which still gets the alerts and notifies. ",
      "Silence them there, too.");
  }
}

// matching returns the alerts that a silence matches, or null if the browser cannot evaluate one of its patterns.
export function matching(silence, alerts) {
  try {
    const test = compile(silence.matchers);
    return alerts.filter((alert) => test(alert.routedLabels));
  } catch {
    return null;
  }
}
