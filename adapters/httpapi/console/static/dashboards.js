// The Dashboards page: the list of saved dashboards, or one dashboard with its charts side by side.

import { request } from "./api.js";
import { runQueries } from "./run.js";
import { Chart } from "./chart.js";
import { copyButton, el, every, options } from "./dom.js";
import { milliseconds } from "./format.js";
import { dashboardAddress, dashboardPath } from "./savechart.js";
import { names, rowsTable } from "./legend.js";
import { address, fixed, inWords, isLog, read, spans, widthOf, windowOf } from "./query.js";
import { zoneName } from "./zone.js";

// dashboards shows the dashboard that the address names, or the list of all.
export async function dashboards(main, search, signal) {
  const parameters = new URLSearchParams(search);
  const note = el("p", { class: "note", role: "status" }, "…");
  try {
    if (parameters.has("name")) await new Dashboard(main, parameters, signal).open(note);
    else await list(main, note, signal);
  } catch (failure) {
    if (signal.aborted) return;
    note.textContent = failure.message;
    main.append(note);
  }
}

async function list(main, note, signal) {
  const { dashboards: all } = await request("/dashboards", { signal });
  note.textContent = all.length === 0 ? "" : `${all.length} saved in the cluster`;
  main.append(el("div", { class: "row apart" }, el("h1", {}, "Dashboards"), note));
  if (all.length === 0) main.append(el("p", {}, "There is none yet. In ", el("a", { href: "#/explore" }, "Explore"), ", press “Save this chart” below a chart."));
  else main.append(el("table", {}, el("thead", {}, el("tr", {}, ["Dashboard", "Charts"].map((label) => el("th", { scope: "col" }, label)))),
    el("tbody", {}, all.map((d) => el("tr", {}, el("th", { scope: "row" }, el("a", { href: dashboardAddress(d.name) }, d.name)), el("td", {}, String(d.charts.length)))))));
}

class Dashboard {
  constructor(main, parameters, signal) {
    Object.assign(this, { main, parameters, signal, name: parameters.get("name"), panels: [], grid: el("div", { class: "panels" }) });
    signal.addEventListener("abort", () => this.panels.forEach((panel) => panel.chart.close()));
  }

  async open(note) {
    this.saved = await request(dashboardPath(this.name), { signal: this.signal });
    this.note = note;
    note.textContent = `times in ${zoneName()}`;
    this.main.append(el("div", { class: "row apart" }, el("h1", {}, this.name), note), this.controls(), this.grid);
    this.fill();
    const seconds = milliseconds(this.parameters.get("refresh") ?? "") / 1000;
    const loadAll = () => Promise.all(this.panels.map((panel) => panel.load()));
    if (seconds > 0) every(seconds, this.signal, loadAll);
    else loadAll();
  }

  // controls select the time range and refresh interval of all charts. Both are in the URL, so a link includes them.
  controls() {
    const to = (changes) => {
      const next = new URLSearchParams(this.parameters);
      for (const [name, value] of Object.entries(changes)) if (value === "") next.delete(name); else next.set(name, value);
      return `#/dashboards?${next}`;
    };
    const span = this.parameters.get("span") ?? "";
    const edit = el("button", { type: "button", class: "quiet", "aria-pressed": "false", onclick: () => {
      edit.setAttribute("aria-pressed", String(this.grid.classList.toggle("editing")));
    } }, "Change");
    return el("div", { class: "row wrap" },
      el("div", { class: "tabs", role: "group", "aria-label": "Span" }, ["", ...spans].map((s) => el("a", { href: to({ span: s }), "aria-current": s === span ? "true" : null }, s || "as saved"))),
      el("div", { class: "times" }, el("label", {}, "Refresh", el("select", { name: "refresh", onchange: (e) => { location.hash = to({ refresh: e.target.value }); } },
        options([["", "off"], "5s", "15s", "1m", "5m"], this.parameters.get("refresh") ?? "")))),
      copyButton(() => location.href, "Copy the link"), edit);
  }

  fill() {
    this.panels.forEach((panel) => panel.chart.close());
    this.panels = this.saved.charts.map((chart, i) => new Panel(chart, this.parameters.get("span"), this.signal, this.tools(i)));
    const none = el("p", {}, "It has no charts. ", el("button", { type: "button", class: "quiet", onclick: () => this.remove() }, "Remove this dashboard"));
    this.grid.replaceChildren(...(this.panels.length > 0 ? this.panels.map((panel) => panel.root) : [none]));
  }

  // tools move, name and remove a chart.
  tools(i) {
    const { charts } = this.saved;
    const button = (label, text, to, change) => el("button", { type: "button", class: "quiet", "aria-label": label, title: label, onclick: () => this.save(change(), to, label) }, text);
    const others = charts.toSpliced(i, 1);
    return el("div", { class: "row tools" },
      el("input", { "aria-label": "Title", value: charts[i].title, onchange: (e) => this.save(charts.with(i, { ...charts[i], title: e.target.value.trim() }), i, "Title") }),
      i > 0 && button("Move it forward", "‹", i - 1, () => others.toSpliced(i - 1, 0, charts[i])),
      i < others.length && button("Move it back", "›", i + 1, () => others.toSpliced(i + 1, 0, charts[i])),
      button("Remove it from this dashboard", "×", i, () => others));
  }

  // save stores the changed charts, and then focuses the control with this label on the chart at index at.
  async save(charts, at, label) {
    this.grid.inert = true; // one change after the other
    try {
      this.saved = await request(dashboardPath(this.name), { method: "PUT", body: { revision: this.saved.revision, charts } });
      this.fill();
    } catch (failure) {
      this.note.textContent = failure.message;
    }
    this.grid.inert = false;
    if (document.activeElement === document.body) {
      const tools = [...(this.panels[Math.min(at, this.panels.length - 1)]?.root ?? this.grid).querySelectorAll("input, button")];
      (tools.find((control) => control.ariaLabel === label) ?? tools.at(-1))?.focus();
    }
    this.panels.forEach((panel) => panel.load());
  }

  async remove() {
    try {
      await request(dashboardPath(this.name), { method: "DELETE" });
      location.hash = "#/dashboards";
    } catch (failure) {
      this.note.textContent = failure.message;
    }
  }
}

// Panel is one chart. Its title leads to Explore, and so does a part of it that was selected.
class Panel {
  constructor({ title, questions: search }, span, signal, tools) {
    const query = read(search);
    this.query = span === null ? query : { ...query, span, from: "", to: "", window: "auto" };
    this.signal = signal;
    this.chart = new Chart({ onZoom: (from, to) => { location.hash = address(fixed(this.query, from, to)); }, onBack: () => {} });
    this.chart.root.classList.add("small");
    this.title = title || inWords(this.query);
    this.names = el("div", { class: "names" }, "…");
    this.root = el("section", { class: "panel" }, el("h2", {}, el("a", { href: address(this.query) }, this.title)), tools, this.chart.root, this.names);
  }

  async load() {
    const { results, data, rows, span } = await runQueries(this.query, this.signal);
    if (this.signal.aborted) return;
    this.chart.root.hidden = data.lines.length === 0 && rows !== null;
    if (this.chart.root.hidden) {
      this.names.replaceChildren(rowsTable(rows));
      return;
    }
    this.chart.show(data, { ...span, step: widthOf(windowOf(this.query)), log: isLog(this.query), label: `${this.title}, ${data.lines.length} lines. Arrow keys read the values; the title leads to a table of them.` });
    const failures = results.flatMap(({ failure }) => failure?.message ?? []);
    const empty = failures.length === 0 && data.lines.every(({ values }) => values.every((value) => value === null));
    this.names.replaceChildren(...failures.map((text) => el("span", { class: "problem", role: "alert" }, text)), ...names(data, this.chart), ...(empty ? ["No samples in this span."] : []));
  }
}
