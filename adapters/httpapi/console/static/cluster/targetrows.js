// The table of a job's targets: their URLs and labels, why and since when they are down, and links to their data.

import { now, url } from "../base/api.js";
import { duration, moment, tags, units } from "../base/format.js";
import { matcher } from "../promql/selector.js";
import { el } from "../widgets/dom.js";

const headings = ["Target", "State", "Labels and last error", "Last scrape", "Data"];
const kinds = { up: "good", down: "bad" };
const redacted = "xxxxx"; // what the server puts in place of a secret

// targetTable returns a row for each target. hosts are the instances that the Hosts dashboard knows.
export function targetTable(list, { job, hosts }) {
  return el("table", { class: "targets", "aria-label": `Targets of ${job}` },
    el("thead", {}, el("tr", {}, headings.map((text) => el("th", { scope: "col" }, text)))),
    el("tbody", {}, list.map((target) => row(target, hosts))));
}

// withoutCredentials removes the user from URLs. The server hides passwords, but a user name can be a token.
const withoutCredentials = (text) => text.replace(/:\/\/[^\s/?#"]*@/g, "://");

function row(target, hosts) {
  const { instance = target.scrapeUrl, job, ...others } = target.labels;
  const name = withoutCredentials(instance);
  const link = (text, href, of) => el("a", { href, "aria-label": `${text} of ${name}`, title: of }, text);
  const explore = (promql, ...more) => url("#/explore", [["mode", "promql"], ["promql", promql], ...more]);
  const selector = selectorOf(target.labels);
  const error = target.lastError.replace(`Get "${target.scrapeUrl}": `, ""); // the row has the URL already
  const key = withoutCredentials(JSON.stringify([target.scrapePool, target.scrapeUrl, target.labels]));
  return el("tr", { "data-key": key },
    el("th", { scope: "row" }, name, el("div", { class: "soft" }, urlLink(withoutCredentials(target.scrapeUrl)))),
    el("td", {}, state(target)),
    el("td", {}, el("div", { class: "soft" }, withoutCredentials(tags(others))),
      error !== "" && el("div", { class: "problem" }, withoutCredentials(error))),
    el("td", {}, lastScrape(target)),
    el("td", {}, el("div", { class: "links" },
      hosts.has(instance) && link("Dashboard", url("#/dashboards", [["name", "Hosts"], ["var-instance", instance]])),
      link("Series", explore(selector, ["view", "table"]), "The current values of its series"),
      link("Uptime", explore(`up${selector}`, ["span", "6h"]), "When it was up and down"))));
}

function urlLink(address) {
  const isUsable = /^https?:/i.test(address) && !address.includes(redacted);
  return isUsable ? el("a", { href: address, rel: "noreferrer", target: "_blank" }, address) : address;
}

function state({ health, healthSince }) {
  const since = Date.parse(healthSince);
  const badge = (text) => el("span", { class: `state ${kinds[health] ?? "poor"}` }, text);
  if (Number.isNaN(since)) return badge(health);
  return [badge(`${health} for ${age(since)}`), el("div", { class: "soft" }, `since ${moment(since)}`)];
}

function lastScrape({ lastScrape: time, lastScrapeDuration: seconds, node }) {
  const at = Date.parse(time);
  const by = node ? `by ${node}` : "";
  if (at < 0) return ["never", el("div", { class: "soft" }, by)];
  return [`${age(at)} ago`, el("div", { class: "soft" }, `${duration(seconds * 1000)} ${by}`)];
}

// age is in whole seconds or minutes, so that it does not flicker.
function age(since) {
  const ms = Math.max(units.s, now() - since);
  return duration(ms - (ms % (ms < units.m ? units.s : units.m)));
}

// selectorOf selects the series of a target. It omits labels with secrets, whose stored values differ from those here.
function selectorOf(labels) {
  const isSecret = (value) => value.includes(redacted) || value !== withoutCredentials(value);
  const known = Object.entries(labels).filter(([, value]) => !isSecret(value));
  return `{${known.map(([key, value]) => matcher({ key, comparison: "=", value })).join(", ")}}`;
}
