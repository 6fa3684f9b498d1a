// The form of the Explore page. Each change produces another URL, which go() opens.

import { afterEdit } from "../query/fit.js";
import { languages } from "../query/languages.js";
import { lookAfterEdit } from "../query/look.js";
import { address, another, hasInput, inWords, queries, queriesMax, together } from "../query/query.js";
import { endedOfChart, endedOfQuery, inMode } from "../query/settings.js";
import { el } from "../widgets/dom.js";
import { patch } from "../widgets/inplace.js";
import { queryFields } from "../widgets/queryfields.js";
import { automaticWindow, times } from "../widgets/times.js";
import { optionFields, optionsButton } from "./chartoptions.js";

// form returns the fields for the queries of a chart, with suggestions for them. Fields that are rarely needed appear
// only while the button Options is pressed, which disclosure.expanded remembers.
export function form(chart, { suggestions, go, disclosure }) {
  const all = queries(chart);
  const rows = all.map((_, i) => {
    const remove = all.length > 1 && (() => go(together(all.toSpliced(i, 1))));
    const edit = (next) => {
      const edited = all.with(i, { ...next, ...endedOfQuery(all[i], next) });
      const look = lookAfterEdit(all.filter(hasInput), edited.filter(hasInput));
      go({ ...afterEdit(chart, together(edited)), ...endedOfChart(all, edited), ...look });
    };
    return queryFields(all[i], i, { tabs: languageTabs(all, i), suggestions, go: edit, remove });
  });
  const addQuery = () => {
    disclosure.unfolded = true;
    go(together([...all, another(chart)]));
  };
  const add = all.length < queriesMax && all.every(hasInput) && el("button", {
    type: "button", class: "quiet more", onclick: addQuery,
  }, "Add a query");
  const buttons = el("div", { class: "buttons" }, add, optionsButton(chart, disclosure));
  if (all.length === 1) rows[0].append(buttons);
  return el("form", { class: "query-form", onsubmit: (e) => e.preventDefault() },
    times(chart, go), all.length === 1 ? rows : [folded(chart, rows, disclosure), buttons], optionFields(chart, go));
}

// folded keeps several queries from pushing their chart off the screen, until somebody wants to edit them.
function folded(chart, rows, disclosure) {
  disclosure.unfolded ||= !queries(chart).every(hasInput);
  const onclick = () => {
    disclosure.unfolded = !disclosure.unfolded;
  };
  return el("details", { class: "queries", open: disclosure.unfolded },
    el("summary", { onclick }, el("strong", {}, `${rows.length} queries`), el("span", {}, inWords(chart))), rows);
}

// updateForm shows the automatic window, and translations that use it, without touching what is being typed. all has
// the queries with their spacing.
export function updateForm(root, all) {
  root.querySelector('[name="window"] [value="auto"]')?.replaceChildren(automaticWindow(all[0]));
  root.querySelectorAll("[data-part] > .tabs").forEach((tabs, i) => patch(tabs, languageTabs(all, i)));
}

function languageTabs(all, i) {
  const tab = ([mode, { label }]) => el("a", {
    href: address(inMode(all, i, mode)), "aria-current": mode === all[i].mode ? "true" : null,
  }, label);
  return Object.entries(languages).map(tab);
}
