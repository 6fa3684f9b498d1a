// The Targets page: the scrape targets by job, with those that are down first. The filter is kept in the URL, as in
// #/targets?job=node&health=down&find=zone%3Db.

import { request, url } from "../base/api.js";
import { count, tags } from "../base/format.js";
import { el, every } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { patch } from "../widgets/inplace.js";
import { destinationTable } from "./destinations.js";
import { targetTable } from "./targetrows.js";

const rowsAtFirst = { alone: 50, amongOthers: 10 }; // of a job, so that a large one does not bury the next
const rowsMore = 200;
const openAtFirst = 8; // jobs
const pausePerTargetMs = 4; // the response has about a kilobyte for each target, so long lists are polled less often

const collator = new Intl.Collator(undefined, { numeric: true });
const jobOf = (target) => target.labels.job ?? target.scrapePool;
const countOf = (list, health) => list.filter((target) => target.health === health).length;

export function targets(main, search, signal) {
  const page = new TargetsPage(main, new URLSearchParams(search));
  every(5, signal, () => page.loadTargets(signal));
  every(30, signal, () => page.loadHosts(signal));
}

class TargetsPage {
  constructor(main, parameters) {
    this.filter = Object.fromEntries(["job", "health", "find"].map((name) => [name, parameters.get(name) ?? ""]));
    this.targets = null;
    this.hosts = new Set(); // the instances that the Hosts dashboard knows
    this.jobs = new Map(); // { open, rows } by name, as the user left them
    this.dueAt = 0;
    this.note = el("p", { class: "note", role: "status" }, "Loading…");
    this.problem = el("p", { class: "problem", role: "status" });
    this.hostsProblem = el("p", { class: "soft" });
    this.chips = el("div", { class: "chips" });
    this.find = el("input", {
      type: "search", name: "find", value: this.filter.find, placeholder: "Find a job, a label or an error",
      "aria-label": "Find targets", oninput: ({ target }) => this.setFilter("find", target.value),
    });
    const onlyDown = el("input", {
      type: "checkbox", name: "down", checked: this.filter.health === "down",
      onchange: ({ target }) => this.setFilter("health", target.checked ? "down" : ""),
    });
    this.controls = el("div", { class: "target-filter", hidden: true },
      this.find, el("label", {}, onlyDown, "Only down"), this.chips);
    this.list = el("div", { class: "jobs" });
    this.destinations = el("div", {});
    main.append(el("div", { class: "row apart" }, el("h1", {}, "Targets"), this.note),
      this.problem, this.controls, this.list, this.destinations, this.hostsProblem);
  }

  async loadTargets(signal) {
    if (performance.now() < this.dueAt) return;
    try {
      const { data, warnings = [] } = await request("/api/v1/targets", { signal });
      this.targets = data.activeTargets.sort(byHealthAndName);
      this.dropped = Object.values(data.droppedTargetCounts ?? {}).reduce((a, b) => a + b, 0);
      this.dueAt = performance.now() + pausePerTargetMs * this.targets.length;
      patch(this.destinations, data.remoteWrite !== undefined && destinationTable(data.remoteWrite));
      say(this.problem, warnings.join("\n"));
      this.show();
    } catch (failure) {
      if (signal.aborted) return;
      if (this.targets === null) say(this.note, "");
      say(this.problem, [this.targets !== null && "This list is out of date. ", reasonOf(failure)]);
    }
  }

  async loadHosts(signal) {
    try {
      const path = url("/api/v1/label/instance/values", [["match[]", "node_uname_info"]]);
      this.hosts = new Set((await request(path, { signal })).data);
      say(this.hostsProblem, "");
      this.show();
    } catch (failure) {
      if (this.targets?.length > 0) say(this.hostsProblem, ["Links to hosts may be missing. ", reasonOf(failure)]);
    }
  }

  setFilter(name, value) {
    this.filter[name] = value;
    this.jobs.clear();
    history.replaceState(null, "", url("#/targets", Object.entries(this.filter)));
    this.show();
  }

  show() {
    const { targets: all, filter } = this;
    if (all === null) return;
    const found = all.filter(matcher(filter));
    this.controls.hidden = all.length === 0;
    say(this.note, [
      all.length > 0 && `${count(countOf(all, "down"))} of ${count(all.length)} down`,
      found.length < all.length && `${count(found.length)} shown`,
      this.dropped > 0 && `${count(this.dropped)} dropped by relabeling`,
    ].filter(Boolean).join(" · "));
    patch(this.chips, filter.job !== "" && this.chip("job"),
      !["", "down"].includes(filter.health) && this.chip("health"));
    const nothing = all.length === 0 ? firstTarget() : el("p", { class: "soft" }, "No targets match.");
    patch(this.list, found.length === 0 ? nothing : this.groups(found));
    for (const section of this.list.querySelectorAll(".job")) section.open = this.jobs.get(section.dataset.key).open;
  }

  // chip removes a filter that only an address can set.
  chip(name) {
    const text = `${name}=${this.filter[name]}`;
    const onclick = () => {
      this.setFilter(name, "");
      this.find.focus();
    };
    return el("button", { type: "button", "data-key": name, "aria-label": `Remove ${text}`, onclick }, `${text} ×`);
  }

  // groups returns a section for each job. Those with targets that are not up start open, or all if there are few.
  groups(found) {
    const totals = Map.groupBy(this.targets, jobOf);
    const worst = (job) => rank(totals.get(job)[0]);
    const jobs = [...Map.groupBy(found, jobOf)].sort(([a], [b]) => worst(a) - worst(b) || collator.compare(a, b));
    const rows = jobs.length === 1 ? rowsAtFirst.alone : rowsAtFirst.amongOthers;
    return jobs.map(([job, list], i) => {
      const open = i < openAtFirst && (jobs.length <= openAtFirst || list[0].health !== "up");
      if (!this.jobs.has(job)) this.jobs.set(job, { open, rows });
      return this.group(job, list, totals.get(job));
    });
  }

  group(job, list, total) {
    const { open, rows } = this.jobs.get(job);
    const toggle = (event) => {
      event.preventDefault(); // show opens it, with its rows
      this.jobs.get(job).open = !this.jobs.get(job).open;
      this.show();
    };
    const showMore = ({ currentTarget: { parentElement: section } }) => {
      const first = this.jobs.get(job).rows;
      this.jobs.get(job).rows += rowsMore;
      this.show();
      section.querySelector("tbody").rows[first]?.querySelector("a").focus();
    };
    const left = list.length - rows;
    return el("details", { class: "job", "data-key": job },
      el("summary", { onclick: toggle }, el("h2", {}, job), healthOf(total),
        el("span", { class: "soft" }, intervalOf(total))),
      open && targetTable(list.slice(0, rows), { job, hosts: this.hosts }),
      open && left > 0 && el("button", { type: "button", class: "quiet", onclick: showMore },
        `Show ${left > rowsMore ? `${rowsMore} of ` : ""}${count(left)} more`));
  }
}

// say sets a text only when it changes, since screen readers announce a status each time.
const say = (element, text) => patch(element, text !== "" && text);

const rank = ({ health }) => ({ down: 0, unknown: 1 })[health] ?? 2;

function byHealthAndName(a, b) {
  return rank(a) - rank(b) || collator.compare(a.labels.instance, b.labels.instance) ||
    collator.compare(a.scrapeUrl, b.scrapeUrl);
}

// matcher returns a predicate for targets. Each word of find must occur in the labels, URL, health or error.
function matcher({ job, health, find }) {
  const words = find.toLowerCase().split(/\s+/).filter(Boolean);
  return (target) => {
    if (job !== "" && job !== jobOf(target) && job !== target.scrapePool) return false;
    if (health !== "" && health !== target.health) return false;
    const text = `${tags(target.labels)} ${target.scrapeUrl} ${target.health} ${target.lastError}`.toLowerCase();
    return words.every((word) => text.includes(word));
  };
}

function healthOf(list) {
  const [down, unknown] = [countOf(list, "down"), countOf(list, "unknown")];
  const text = [
    down > 0 ? `${count(down)} of ${count(list.length)} down` : `${count(list.length - unknown)} up`,
    unknown > 0 && `${count(unknown)} not scraped yet`,
  ].filter(Boolean).join(", ");
  return el("span", { class: `state ${down > 0 ? "bad" : unknown > 0 ? "poor" : "good"}` }, text);
}

function intervalOf([{ scrapeInterval }, ...others]) {
  return others.every((target) => target.scrapeInterval === scrapeInterval) && `every ${scrapeInterval}`;
}

function firstTarget() {
  return el("section", { class: "start" }, el("h1", {}, "Nothing is scraped yet"),
    el("p", {}, "Start the nodes with your prometheus.yml: they share the targets of its scrape_configs."),
    el("pre", {}, el("code", {}, "PROMETHEUS_CONFIG=prometheus.yml raftmetrics")),
    el("p", { class: "note" }, "To have the cluster scrape itself, type ", el("code", {}, "raftmetrics monitor"), "."));
}
