// The Queries page: the running queries and the most expensive ones.

import { request } from "./api.js";
import { el, every } from "./dom.js";
import { duration, number } from "./format.js";

export function queries(main, query, signal) {
  const note = el("p", { class: "note", role: "status" }, "…");
  const tables = el("div", { class: "view loose" });
  main.append(el("div", { class: "row apart" }, el("h1", {}, "Queries"), note), tables);
  every(2, signal, async () => {
    try {
      const response = await request("/queries", { signal });
      const unreachable = Object.keys(response.missing ?? {});
      note.textContent = `${response.running.length} running on all nodes${unreachable.length === 0 ? "" : ` but ${unreachable.join(", ")}`}`;
      if (tables.matches(":focus-within, :has(button:hover)")) return; // a button that is about to be pressed stays
      tables.replaceChildren(
        section("Running now", response.running, { Over: over, For: (q) => duration(q.duration_ms), On: (q) => q.node, "": (q) => endButton(q.id, note) }),
        section("Slowest", response.slowest.filter((q) => q.duration_ms > 0), { Over: over, Took: (q) => duration(q.duration_ms), "Samples read": (q) => number(q.samples_read), On: (q) => q.node, Result: (q) => q.code ?? "ok" }),
        section("Most total time", response.most_time, { Total: (q) => duration(q.total_ms), Times: (q) => number(q.count), "At most": (q) => duration(q.slowest_ms) }));
    } catch (failure) {
      if (!signal.aborted) note.textContent = failure.message;
    }
  });
}

// section shows a table of queries. columns maps each further title to its cell function.
function section(title, rows, columns) {
  if (rows.length === 0) return el("section", {}, el("h2", {}, title), el("p", { class: "soft" }, "None."));
  return el("section", {}, el("h2", {}, title), el("table", { class: "queries" }, el("caption", { class: "unseen" }, title),
    el("thead", {}, el("tr", {}, ["Query", ...Object.keys(columns)].map((label) => el("th", { scope: "col" }, label)))),
    el("tbody", {}, rows.map((row) => el("tr", {}, el("th", { scope: "row" }, readable(row)), Object.entries(columns).map(([label, cell]) => el("td", { "data-label": label }, cell(row))))))));
}

const valuesShown = 3; // of a parameter that has many

// readable writes a query without the escapes of URLs. What was long was cut, also within an escape. Rules are expressions.
function readable(row) {
  if (row.route === "rule") return el("code", {}, el("b", {}, "rule"), " ", row.query);
  const all = [...new URLSearchParams(row.query)];
  const parameters = [...Map.groupBy(all, ([name]) => name)].flatMap(([name, pairs]) => [
    ...pairs.slice(0, valuesShown).flatMap(([, value]) => [" ", el("i", {}, `${name}=`), value]),
    pairs.length > valuesShown && el("i", {}, ` and ${pairs.length - valuesShown} more`),
  ]);
  const title = [...all, ...new URLSearchParams(row.span)].map((pair) => pair.join("=")).join("\n");
  return el("code", { title }, el("b", {}, row.route), parameters);
}

// over returns the length of a query's time range.
function over(row) {
  const span = new URLSearchParams(row.span);
  const length = Date.parse(span.get("to") ?? span.get("end")) - Date.parse(span.get("from") ?? span.get("start"));
  return Number.isFinite(length) ? duration(length) : "";
}

function endButton(id, note) {
  const end = async () => {
    try {
      await request(`/queries/${encodeURIComponent(id)}`, { method: "DELETE" });
      note.textContent = "The query was canceled.";
    } catch (failure) {
      note.textContent = failure.message;
    }
  };
  return el("button", { type: "button", class: "quiet", onclick: end }, "Cancel");
}
