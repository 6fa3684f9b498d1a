// The Queries page: the running queries and the most expensive ones.

import { request } from "../base/api.js";
import { duration, number } from "../base/format.js";
import { el, update } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { poll } from "../widgets/status.js";

export function queries(main, query, signal) {
  const note = el("p", { class: "note", role: "status" }, "…");
  const outcome = el("p", { role: "status" }); // of a cancellation, which outlasts the next poll
  const tables = el("div", { class: "view loose" });
  main.append(el("div", { class: "row apart" }, el("h1", {}, "Queries"), note), outcome, tables);
  poll(2, signal, () => request("/queries", { signal, deadline: 10 }), ({ value, failure }) => {
    if (failure) {
      note.textContent = "";
      update(tables, el("p", { class: "problem", role: "alert" }, reasonOf(failure)));
      return;
    }
    const unreachable = Object.keys(value.missing ?? {}).join(", ");
    update(note, `${value.running.length} running on all nodes${unreachable && ` but ${unreachable}`}`);
    if (tables.matches(":has(button:focus, button:hover)")) return; // a button that is about to be pressed stays
    tables.replaceChildren(...sections(value, outcome));
  });
}

function sections({ running, slowest, most_time: mostTime }, outcome) {
  const took = (query) => duration(query.duration_ms);
  const node = (query) => query.node;
  return [
    section("Running now", running, {
      Range: rangeOf, For: took, Node: node, "": (query) => cancelButton(query.id, outcome),
    }),
    section("Slowest", slowest.filter((query) => query.duration_ms > 0), {
      Range: rangeOf, Took: took, "Samples read": (query) => number(query.samples_read), Node: node,
      Result: (query) => query.code ?? "ok",
    }),
    section("Most total time", mostTime, {
      Total: (query) => duration(query.total_ms), Runs: (query) => number(query.count),
      Slowest: (query) => duration(query.slowest_ms),
    }),
  ];
}

// section shows a table of queries. columns maps each further title to its cell function.
function section(title, rows, columns) {
  if (rows.length === 0) return el("section", {}, el("h2", {}, title), el("p", { class: "soft" }, "None."));
  const line = (row) => el("tr", {}, el("th", { scope: "row" }, readable(row)),
    Object.entries(columns).map(([label, cell]) => el("td", { "data-label": label }, cell(row) || null)));
  const head = el("tr", {}, ["Query", ...Object.keys(columns)].map((label) => el("th", { scope: "col" }, label)));
  return el("section", {}, el("h2", {}, title), el("table", { class: "queries" },
    el("caption", { class: "unseen" }, title), el("thead", {}, head), el("tbody", {}, rows.map(line))));
}

const valuesShown = 3; // of a parameter that has many

// readable writes a query without URL escapes. A long one was truncated, perhaps within an escape.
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

// rangeOf returns the length of a query's time range.
function rangeOf(row) {
  const span = new URLSearchParams(row.span);
  const length = Date.parse(span.get("to") ?? span.get("end")) - Date.parse(span.get("from") ?? span.get("start"));
  return Number.isFinite(length) ? duration(length) : "";
}

function cancelButton(id, outcome) {
  const cancel = async ({ target }) => {
    try {
      await request(`/queries/${encodeURIComponent(id)}`, { method: "DELETE" });
      update(outcome, "The query was canceled.");
    } catch (failure) {
      update(outcome, el("span", { class: "problem" }, failure.message));
    }
    target.remove(); // while it has the focus, the tables are not updated
  };
  return el("button", { type: "button", class: "quiet needs-admin", onclick: cancel }, "Cancel");
}
