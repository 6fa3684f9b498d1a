// The Silences view of the Alerts page.

import { now, url } from "../base/api.js";
import { duration, moment, tags } from "../base/format.js";
import { announce, el } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { patch } from "../widgets/inplace.js";
import { AlertFeed, matching } from "./alertfeed.js";
import { countOf, severityBadge } from "./alertlist.js";
import { silencesAddress } from "./alertrow.js";
import { parseFilter, writeMatchers } from "./matchers.js";
import { authorOf, isCancelled } from "./notifications.js";
import { changeSilence, editSilence, firstClick } from "./silenceform.js";

const alertsListed = 10; // of each silence
const headings = { active: "Active", pending: "Pending", expired: "Expired" };

// silenceLink translates a link into Alertmanager's own pages: silences, silences/ID, or silences/new with a filter.
export function silenceLink(page, query) {
  const [, id] = page.split("/");
  const filter = new URLSearchParams(query).get("filter");
  return url("#/alerts", [["view", "silences"], id === "new" ? ["new", filter || "{}"] : ["find", id]]);
}

export function silences(root, parameters, signal) {
  const feed = new AlertFeed(signal);
  const keepAddress = () => history.replaceState(null, "", silencesAddress(find.value));
  const oninput = () => {
    keepAddress();
    show();
  };
  const find = el("input", {
    type: "search", value: parameters.get("find"), "aria-label": "Filter the silences", oninput,
    placeholder: "Filter by matcher, author or comment",
  });
  const create = (matchers) => editSilence({ matchers }, feed);
  const problems = el("div", { class: "notices", role: "status" });
  const list = el("div", { class: "view loose" }, el("p", { class: "note" }, "Loading…"));
  root.append(el("div", { class: "row apart" }, el("div", { class: "row alert-filter" }, find),
    el("button", { type: "button", class: "needs-silence", onclick: firstClick(() => create([])) }, "New silence")),
  problems, list);

  const refusals = new Map(); // by ID: why a silence could not be expired
  const actions = {
    edit: (id) => editSilence(feed.silences.get(id), feed),
    recreate: (id) => editSilence({ ...feed.silences.get(id), id: undefined }, feed),
    expire: async (id) => {
      refusals.delete(id);
      try {
        await changeSilence(`/api/v2/silence/${encodeURIComponent(id)}`, { method: "DELETE" });
        announce("The silence has expired.");
        await feed.refresh();
        if (document.activeElement === document.body) find.focus({ preventScroll: true }); // its button is gone
      } catch (failure) {
        refusals.set(id, failure.message);
        show();
      }
    },
  };
  const show = () => {
    patch(problems, failureNotice(feed), feed.problemList(), feed.silenceCaveat());
    const all = [...feed.silences?.values() ?? []];
    const byState = Map.groupBy(all.filter(hasWords(find.value)), (silence) => silence.status.state);
    const silenced = silencedAlerts(feed.alerts ?? []);
    const row = (silence) => silenceRow(silence, { feed, silenced, actions, refusal: refusals.get(silence.id) });
    const sections = [...byState].map(([state, found]) => el("section", { "data-key": state },
      el("h2", {}, `${headings[state]} `, el("span", { class: "soft" }, String(found.length))),
      el("ul", { class: "silences" }, found.map(row))));
    const nothing = all.length > 0 ? "No silences match." :
      "There are no silences. A silence holds back the notifications of matching alerts for a time.";
    patch(list, sections, sections.length === 0 && !feed.silencesFailure && el("p", { class: "note" }, nothing));
  };
  feed.subscribe(() => (feed.silences || feed.silencesFailure) && show());
  if (parameters.has("new")) {
    // A link in a notification opens a new tab, which may have to ask for a token first.
    const unsubscribe = feed.subscribe(() => {
      if (feed.silences === null) return;
      unsubscribe();
      keepAddress(); // a reload does not offer the silence again
      create(parseFilter(parameters.get("new")).matchers);
    });
  }
}

function failureNotice({ silencesFailure, silences }) {
  if (silencesFailure === null) return null;
  const what = silences === null ? "The silences cannot be loaded" : "The silences below may be out of date";
  return el("p", { class: "problem", "data-key": "silences" }, `${what}. `, reasonOf(silencesFailure));
}

function hasWords(text) {
  const plain = (words) => words.toLowerCase().replaceAll('"', "");
  const words = plain(text).split(/[\s,]+/);
  return ({ id, matchers, createdBy, token, comment }) => {
    const searched = plain([id, writeMatchers(matchers), createdBy, token, comment].join(" "));
    return words.every((word) => searched.includes(word));
  };
}

// silencedAlerts returns the alerts by the IDs of the active silences that match them.
function silencedAlerts(alerts) {
  const silenced = new Map();
  for (const alert of alerts) {
    for (const id of alert.silencedBy) {
      if (!silenced.has(id)) silenced.set(id, []);
      silenced.get(id).push(alert);
    }
  }
  return silenced;
}

function silenceRow(silence, { feed, silenced, actions, refusal }) {
  const { id, matchers, comment, status: { state } } = silence;
  const button = (action, label) =>
    el("button", { type: "button", class: "quiet", "data-key": action, onclick: firstClick(() => actions[action](id)) },
      label);
  const alerts = feed.alerts && (state === "active" ? silenced.get(id) ?? [] : matching(silence, feed.alerts));
  return el("li", { "data-key": id },
    el("div", { class: "alert-text" },
      el("p", { class: "alert-labels" }, matchers.flatMap((m) => [el("code", {}, writeMatchers([m])), " "])),
      el("p", { class: "annotations" }, comment),
      el("p", { class: "soft" }, `By ${authorOf(silence)} · ${period(silence)}`),
      alerts && matchedAlerts(silence, alerts),
      refusal && el("p", { class: "problem", role: "alert", "data-key": "refusal" }, refusal)),
    el("div", { class: "row needs-silence" }, state === "expired" ? button("recreate", "Recreate") :
      [button("edit", "Extend or edit"), button("expire", "Expire")]));
}

function period({ startsAt, endsAt, status }) {
  const [start, end] = [Date.parse(startsAt), Date.parse(endsAt)];
  const distance = (time) => duration(Math.max(1000, Math.abs(time - now())));
  if (isCancelled({ startsAt, endsAt })) return `cancelled ${distance(end)} ago, before it began`;
  const relative = {
    active: `ends in ${distance(end)}`, pending: `starts in ${distance(start)}`, expired: `ended ${distance(end)} ago`,
  };
  return `${relative[status.state]} · ${moment(start)} to ${moment(end)}`;
}

function matchedAlerts({ matchers, status }, alerts) {
  const verb = status.state === "active" ? "Silences" : "Would match";
  if (alerts.length === 0) return el("p", { class: "soft", "data-key": "none" }, `${verb} no alert now`);
  const item = ({ key, name, severity, labels: { alertname, severity: _, ...labels } }) =>
    el("li", { "data-key": key }, severityBadge(severity), ` ${name} `, el("span", { class: "soft" }, tags(labels)));
  const all = el("a", { href: url("#/alerts", [["find", writeMatchers(matchers)]]) },
    alerts.length > alertsListed ? `Show all ${alerts.length.toLocaleString("en")}` : "Show details");
  return el("details", {}, el("summary", {}, `${verb} ${countOf(alerts.length, "alert")}`),
    el("ul", {}, alerts.slice(0, alertsListed).map(item), el("li", {}, all)));
}
