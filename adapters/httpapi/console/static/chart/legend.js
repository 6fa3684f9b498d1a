// The tables below the chart: a row for each line, with what is drawn of it, and all values.

import { moment } from "../base/format.js";
import { inTable } from "../base/unit.js";
import { bothPeriods } from "../query/lines.js";
import { el, keepFocus } from "../widgets/dom.js";
import { figureTitles, figuresOf } from "./figures.js";
import { lineMark } from "./palette.js";
import { headingOf, valueText } from "./values.js";

const rowsAtFirst = 200;
const namesAtOnce = 6;
const rowsAtOnce = 4; // of figures
const rowMost = 38; // characters of a name and its values that fit in one row on a phone
const usualColumns = { name: "Series", min: "Lowest", max: "Highest", mean: "Mean of points", last: "Latest" };

// columnsOf adds the total where all lines have one, or the chart asks for it.
function columnsOf({ lines }, { figures = "" }) {
  const hasTotal = figures.split(",").includes("total") || (lines.length > 0 && lines.every((line) => line.summable));
  return hasTotal ? { ...usualColumns, total: figureTitles(lines).get("total") } : usualColumns;
}

// entriesOf returns the figures of each line, and in earlier those of the period that it is compared with.
const entriesOf = ({ lines, times }) => lines.map((line, index) => {
  const [own, earlier] = bothPeriods(line).map((one) => figuresOf(one, times));
  return { ...own, name: line.name, line, index, earlier };
});

const markOf = (chart, index) => lineMark(el("i", { class: "mark" }), chart.style(index));

// earlierRows returns the row that follows that of a line in a comparison. cells(figures) returns its values.
function earlierRows({ line, index, earlier }, chart, cells) {
  if (earlier === undefined || chart.isHidden(line)) return [];
  const heading = el("th", { scope: "row", "aria-label": `${line.name}, ${line.earlier.label}` },
    markOf(chart, index), line.earlier.label);
  return [el("tr", { class: "earlier" }, heading, cells(earlier))];
}

// legend returns a sortable table whose rows show, hide and emphasise their lines. If there are very many, only the
// first are listed until a button shows all.
export function legend(data, chart) {
  const rows = entriesOf(data);
  const columns = columnsOf(data, chart.span ?? {});
  const numbers = Object.keys(columns).slice(1);
  const long = rows.some((row) => numbers.reduce((sum, name) => sum + chart.write(row.line, row[name]).length, row.name.length) > rowMost);
  const body = el("tbody");
  const heads = Object.entries(columns).map(([by, label]) => el("th", { scope: "col" }, el("button", { type: "button", class: "plain", onclick: () => sortBy(by) }, label)));
  const fill = () => {
    const { by, down } = chart.sorted;
    heads.forEach((head, i) => head.setAttribute("aria-sort", Object.keys(columns)[i] !== by ? "none" : down ? "descending" : "ascending"));
    const sorted = rows.toSorted(order(chart.sorted));
    more.hidden = chart.sorted.all || rows.length <= rowsAtFirst;
    const listed = more.hidden ? sorted : sorted.slice(0, rowsAtFirst);
    keepFocus(body, () => body.replaceChildren(...listed.flatMap((row) => tableRows(row, chart, { numbers, fill }))));
  };
  const sortBy = (by) => {
    chart.sorted = { ...chart.sorted, by, down: chart.sorted.by === by ? !chart.sorted.down : by !== "name" };
    fill();
  };
  const showAll = () => {
    chart.sorted.all = true;
    fill();
    body.querySelectorAll("button")[rowsAtFirst].focus();
  };
  const more = el("button", { type: "button", class: "quiet", onclick: showAll }, `Show ${(rows.length - rowsAtFirst).toLocaleString("en")} more`);
  fill();
  const table = el("table", { class: long ? "legend stacked" : "legend" },
    el("caption", { class: "unseen" }, "Values of the series as drawn"), el("thead", {}, el("tr", {}, heads)), body);
  return el("div", {}, notes(data), keepScroll(el("div", { class: "legend-rows" }, table, more), chart));
}

// notes returns the labels that the names of the lines omit: once, or once for each query.
function notes({ lines }) {
  const bySource = new Map(lines.map(({ source, shared }) => [source, shared]));
  const alike = new Set(bySource.values()).size === 1;
  const subject = (source) => (alike ? (lines.length === 1 ? "Labels" : "All series") : source);
  const shared = [...bySource].flatMap(([source, labels]) => (labels ? `${subject(source)}: ${labels}` : []));
  return [...new Set(shared)].map((text) => el("p", { class: "legend-note" }, text));
}

// keepScroll gives a list the scroll position of the one that it replaces, once it is in the page.
function keepScroll(list, chart) {
  queueMicrotask(() => { list.scrollTop = chart.scrolled; });
  list.addEventListener("scroll", () => { chart.scrolled = list.scrollTop; });
  return list;
}

function order({ by, down }) {
  const sign = down ? -1 : 1;
  return (a, b) => sign * (by === "name" ? a.name.localeCompare(b.name, undefined, { numeric: true }) : (a[by] ?? -Infinity) - (b[by] ?? -Infinity));
}

function tableRows(row, chart, { numbers, fill }) {
  const shown = !chart.isHidden(row.line);
  const toggle = () => {
    if (shown) chart.hidden.add(row.line.key);
    else chart.hidden.delete(row.line.key);
    chart.draw();
    fill();
  };
  const mark = markOf(chart, row.index);
  const title = `Show or hide ${row.line.fullName}`;
  const button = el("button", { type: "button", class: "plain", "aria-pressed": String(shown), onclick: toggle, title },
    mark, row.name);
  const [standOut, end] = [() => chart.emphasise(row.index), () => chart.emphasise(null)];
  const cells = (figures) =>
    numbers.map((name) => el("td", { "data-label": name }, chart.write(row.line, figures[name])));
  const own = el("tr", { onpointerenter: standOut, onpointerleave: end, onfocusin: (e) => e.target.matches(":focus-visible") && standOut(), onfocusout: end },
    el("th", { scope: "row" }, button), cells(row));
  return [own, ...earlierRows(row, chart, cells)];
}

// names tells which line has which colour, where there is no table of them. The list scrolls if it is long, and then
// starts with the highest peaks, which are what stands out in the chart.
// figures is the chart's parameter, which adds columns of them.
export function names(data, chart, figures = "") {
  const entries = entriesOf(data);
  const titles = figureTitles(data.lines);
  const shown = figures.split(",").filter((name) => titles.has(name));
  if (entries.length > (shown.length > 0 ? rowsAtOnce : namesAtOnce)) entries.sort(order({ by: "max", down: true }));
  const pointing = ({ line, index }) => ({
    title: line.fullName, onpointerenter: () => chart.emphasise(index), onpointerleave: () => chart.emphasise(null),
  });
  const nameOf = ({ line, index }) => [markOf(chart, index), line.name];
  const rows = (entry) => {
    const cells = (of) => shown.map((name) => el("td", {}, valueText({ ...entry.line, value: of[name] })));
    const own = el("tr", pointing(entry), el("th", { scope: "row" }, nameOf(entry)), cells(entry));
    return [own, ...earlierRows(entry, chart, cells)];
  };
  const heads = [el("td"), ...shown.map((name) => el("th", { scope: "col" }, titles.get(name)))];
  const group = { role: "group", "aria-label": `${entries.length} series` };
  const list = shown.length === 0 ?
    el("div", { class: "name-list", ...group }, entries.map((entry) => el("span", pointing(entry), nameOf(entry)))) :
    el("div", { class: "figure-list", ...group },
      el("table", {}, el("thead", {}, el("tr", {}, heads)), el("tbody", {}, entries.flatMap(rows))));
  const earlier = shown.length === 0 && data.lines.find((line) => line.earlier)?.earlier;
  const isHatched = chart.span?.bars && chart.plot?.hasUnsettled;
  const keys = [earlier && `Faded: ${earlier.label}`, isHatched && "Hatched: partial"];
  const key = keys.some(Boolean) ? [el("p", { class: "legend-note" }, keys.filter(Boolean).join(" · "))] : [];
  return [keepScroll(list, chart), ...key, ...notes(data)];
}

const linesInValues = 100;

// values is a table of every window, the newest first. It has the first lines when there are very many.
export function values({ times, lines: all }) {
  const lines = all.slice(0, linesInValues).flatMap(bothPeriods);
  const headings = ["Time", ...lines.map((line) => headingOf(line, line.name))];
  const row = (time, i) => el("tr", {},
    el("th", { scope: "row" }, moment(time), lines.some(({ partial }) => partial.includes(time)) && " (partial)"),
    lines.map((line) => el("td", {}, inTable(line.allValues[i], line.unit, 6))));
  const table = el("table", {}, el("thead", {}, el("tr", {}, headings.map((name) => el("th", { scope: "col" }, name)))),
    el("tbody", {}, times.map(row).reverse()));
  return all.length <= linesInValues ? table : el("div", {}, el("p", { class: "soft" }, `The first ${linesInValues} of ${all.length} series. The CSV file has all.`), table);
}
