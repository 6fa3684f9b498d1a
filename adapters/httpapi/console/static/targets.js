// The Targets page: the scrape targets, why and since when they are down, and links to their series.

import { now, request, url } from "./api.js";
import { el, every } from "./dom.js";
import { duration, moment, tags } from "./format.js";

const rowsAtFirst = 200;

export function targets(main, query, signal) {
  const note = el("p", { class: "note", role: "status" }, "…");
  const problem = el("p", { class: "problem", role: "status" });
  const find = el("input", { type: "search", class: "find", placeholder: "Find a job, a label or an error", "aria-label": "Find targets", oninput: () => { all = false; show(); } });
  const list = el("div");
  main.append(el("div", { class: "row apart" }, el("h1", {}, "Targets"), note), problem, el("div", {}, find), list);
  let all = false; // whether every target has a row
  let response = null;
  const show = () => {
    const { activeTargets: active, droppedTargetCounts: dropped } = response;
    const down = active.filter((target) => target.health === "down").length;
    const left = Object.values(dropped ?? {}).reduce((a, b) => a + b, 0);
    find.hidden = active.length === 0;
    note.textContent = active.length === 0 ? "" : [`${down} of ${active.length.toLocaleString("en")} down`, left > 0 && `${left.toLocaleString("en")} dropped by relabeling`].filter(Boolean).join(" · ");
    const words = find.value.toLowerCase().split(/\s+/).filter(Boolean);
    const found = active.filter((target) => words.every((word) => textOf(target).includes(word))).sort((a, b) => rank(a) - rank(b));
    const shown = all ? found : found.slice(0, rowsAtFirst);
    const next = active.length === 0 ? firstTarget() : el("div", {}, found.length === 0 ? el("p", { class: "soft" }, "No targets match.") : table(shown),
      found.length > shown.length && el("button", { type: "button", class: "quiet", onclick: () => { all = true; show(); list.querySelectorAll("tbody a")[rowsAtFirst].focus(); } }, `Show ${(found.length - shown.length).toLocaleString("en")} more`));
    if (!list.firstChild?.isEqualNode(next)) list.replaceChildren(next);
  };
  every(5, signal, async () => {
    try {
      const { data, warnings = [] } = await request("/api/v1/targets", { signal });
      response = data;
      problem.textContent = warnings.join("\n");
      if (!list.matches(":focus-within")) show(); // a link that is about to be followed stays
    } catch (failure) {
      if (!signal.aborted) problem.textContent = failure.message;
    }
  });
}

const rank = ({ health }) => ({ down: 0, unknown: 1 })[health] ?? 2;
const textOf = (target) => `${tags(target.labels)} ${target.scrapeUrl} ${target.health} ${target.lastError}`.toLowerCase();

function firstTarget() {
  return el("section", { class: "start" }, el("h1", {}, "Nothing is scraped yet"),
    el("p", {}, "Start the nodes with your prometheus.yml: they share the targets of its scrape_configs."),
    el("pre", {}, el("code", {}, "PROMETHEUS_CONFIG=prometheus.yml raftmetrics")),
    el("p", { class: "note" }, "To have the cluster scrape itself, type ", el("code", {}, "raftmetrics monitor"), "."));
}

const kinds = { up: "good", down: "bad" };

function table(list) {
  return el("table", { class: "alert-rows" }, el("caption", { class: "unseen" }, "Targets, those that are down first"),
    el("thead", {}, el("tr", {}, ["Target", "State", "Since", "Last scrape", "Took", "Scraped by", "Series"].map((label) => el("th", { scope: "col" }, label)))),
    el("tbody", {}, list.map(row)));
}

function row(target) {
  const { instance = target.scrapeUrl, job, ...others } = target.labels;
  const last = Date.parse(target.lastScrape);
  return el("tr", {},
    el("th", { scope: "row" }, instance, " ", el("span", { class: "soft" }, [job ?? target.scrapePool, tags(others)].filter(Boolean).join(", ")),
      target.lastError && el("div", { class: "problem" }, target.lastError)),
    el("td", { "data-label": "" }, el("span", { class: `state ${kinds[target.health] ?? "poor"}` }, target.health)),
    el("td", { "data-label": "since" }, target.healthSince ? moment(Date.parse(target.healthSince)) : "–"),
    el("td", { "data-label": "scraped", title: target.scrapeUrl }, last < 0 ? "never" : `${duration(Math.max(0, now() - last))} ago`),
    el("td", { "data-label": "took" }, last < 0 ? "–" : duration(target.lastScrapeDuration * 1000)),
    el("td", { "data-label": "by" }, target.node),
    el("td", { "data-label": "" }, el("a", { href: seriesOf(target), "aria-label": `Explore the series of ${instance}` }, "Explore")));
}

// seriesOf leads to whether the target was up, in PromQL: from there to its other series is a change of the name.
function seriesOf({ labels }) {
  const selector = Object.entries(labels).map(([key, value]) => `${key}=${JSON.stringify(value)}`).join(", ");
  return url("#/explore", [["mode", "promql"], ["promql", `up{${selector}}`], ["span", "6h"]]);
}
