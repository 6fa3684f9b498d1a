// The values of one label of a metric.

import { request, url } from "../base/api.js";
import { count, counted } from "../base/format.js";
import { bestFirst } from "../base/search.js";
import { el } from "../widgets/dom.js";
import { pager } from "../widgets/pager.js";

const valuesMax = 10_000;

// labelValues lists the values of a label, which is an item of /series/top?by=tag. remove(label, value) starts the
// deletion of the series with a value, or with any value if that is null.
export function labelValues(view, { tag: label, values, exact }, remove, signal) {
  const body = el("tbody");
  const note = el("p", { class: "note", role: "status" }, "…");
  const search = el("input", {
    type: "search", class: "find", placeholder: "Search values", "aria-label": "Search values",
  });
  const deleteButton = (text, value, description) => el("button", {
    type: "button", class: "quiet needs-admin", "aria-label": description, onclick: () => remove(label, value),
  }, text);
  const row = ({ value, series }) => el("tr", {},
    el("th", { scope: "row" }, value), !view.ended && el("td", {}, series),
    el("td", {}, deleteButton("Delete…", value, `Delete the series with the value ${value}`)));
  const pages = pager((rows) => body.replaceChildren(...rows.map(row)));
  fetchValues(view, label, signal).then(({ rows, truncated }) => {
    const which = view.ended ? "the first values" : "the values with the most series";
    const limited = `The list and its search cover only ${which}, ${count(valuesMax)} of them.`;
    const filter = () => {
      const found = rows.filter(({ value }) => value.toLowerCase().includes(search.value.toLowerCase()));
      note.textContent = [found.length === 0 && "No value matches.", truncated && limited]
        .filter(Boolean).join(" ");
      pages.show(bestFirst(found, search.value, ({ value }) => value));
    };
    search.addEventListener("input", filter);
    filter();
  }, (failure) => note.replaceChildren(el("span", { class: "problem" }, failure.message)));
  return el("section", { class: "view label-values" },
    el("div", { class: "row apart" }, el("h2", {}, `${label} has ${counted(values, "value", exact)}`),
      deleteButton("Delete all series with this label…", null)),
    search,
    el("table", {},
      el("thead", {}, el("tr", {}, el("th", { scope: "col" }, "Value"),
        !view.ended && el("th", { scope: "col" }, "Active series"),
        el("th", { scope: "col" }, el("span", { class: "unseen" }, "Action")))),
      body),
    note, pages.element);
}

// fetchValues ranks the values of active series. Those of ended series can only be listed.
async function fetchValues({ metric, ended }, label, signal) {
  const of = [["metric", metric], ["key", label], ["limit", valuesMax]];
  if (ended) {
    const listed = await request(url("/series", [["list", "tag_values"], ...of]), { signal });
    return { rows: listed.tag_values.map((value) => ({ value })), truncated: listed.truncated };
  }
  const { values, exact, truncated } = await request(url("/series/top", [["by", "value"], ...of]), { signal });
  return { rows: values.map(({ value, series }) => ({ value, series: count(series, exact) })), truncated };
}
