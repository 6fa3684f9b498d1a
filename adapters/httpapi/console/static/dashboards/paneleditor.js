// The dialog that edits a panel, with a preview. Its fields write into a copy of the chart, so that whatever has no
// field here, such as the window, is saved unchanged.

import { unitChoices } from "../base/unit.js";
import { canCompare, comparisonChoices } from "../query/comparison.js";
import { hasDates } from "../query/fit.js";
import { isTimeWeighted } from "../query/functions.js";
import { decimalsChoices, lookOf, looks, statLookOf, statLooks } from "../query/look.js";
import {
  another, functions, hasInput, hasRange, moves, parseFilter, queries, queriesMax, read, spans, together,
} from "../query/query.js";
import { endedOfQuery, noQuerySettings } from "../query/settings.js";
import { complete } from "../widgets/complete.js";
import { el, field, options } from "../widgets/dom.js";
import { promqlEditor } from "../widgets/editor.js";
import { holdQuestion, withHolds } from "../widgets/hold.js";
import { Suggestions } from "../widgets/suggest.js";
import { ThresholdEditor, editThresholds, fetchScale } from "../widgets/thresholdeditor.js";
import { boardDialog } from "./boarddialog.js";
import { Panel, loadPanels } from "./panel.js";
import { questionsOf } from "./savechart.js";

const views = [["", "chart"], "stat", "table"];
const figureChoices = [["", "none"], "last", "mean", "max", "total", ["last,mean,max", "last, mean, max"]];
const ownRangeChoices = [["", "overrides it"], ["1", "leaves it"]];

// editPanel edits a saved chart, or a new one if that is null, and returns the dialog. The preview has the board's
// variables and time range. If onSave(chart) throws, the dialog stays open with its text.
export function editPanel(saved, board, onSave) {
  const chart = read(saved?.questions ?? "mode=promql");
  const first = board.sharingTime[0]?.template ?? chart;
  const ranges = rangeChoices(saved === null && moves(first) && first.span !== "all" ? first : chart);
  const time = { range: ranges.current };
  chart.zone = new URLSearchParams(saved?.questions).get("zone") ?? "local"; // not this browser's preference
  const heading = { title: saved?.title ?? "" };
  const drafts = queries(chart);
  const drawing = { look: lookOf(chart), statLook: statLookOf(chart) };
  const thresholds = new ThresholdEditor(chart.thresholds, { unit: chart.unit });
  const preview = new Preview(board);
  const suggestions = new Suggestions();
  const list = el("div", { class: "view" });

  const edited = (zone = chart.zone) => {
    const { view, min, max, figures, own_range } = chart;
    const columns = drafts.some(({ ref }) => ref !== "") ? chart.columns : ""; // they end with their queries
    const shared = {
      view, min, max, figures, columns, own_range, zone, thresholds: thresholds.read(),
      compare: canCompare(chart) ? chart.compare : "",
      ...looks[drawing.look], ...(view === "stat" && statLooks[drawing.statLook]),
    };
    const all = drafts.filter(hasInput).map((query) => ({ ...query, ...shared, ...ranges.all.get(time.range) }));
    if (all.length === 0) throw new Error("Write a query.");
    const invalid = all.flatMap(({ filters }) => filters).find((filter) => parseFilter(filter) === null);
    if (invalid !== undefined) throw new Error(`${invalid} is not a filter such as host=web-1 or host=~web-.*`);
    return { title: heading.title, questions: questionsOf(together(all)) };
  };
  const choice = (label, draft, name, all) => field(label, bind(draft, name, el("select", { name }, options(all))));
  const columnChoices = chart.columns === "" ? [] : [[chart.columns, "as imported"]];
  const viewFields = [
    ["", choice("Style", drawing, "look", Object.keys(looks))],
    ["", choice("Legend values", chart, "figures", figureChoices)],
    ["stat", choice("Style", drawing, "statLook", Object.keys(statLooks))],
    ["table", choice("Columns", chart, "columns", [["", "all"], ...columnChoices])],
  ];
  const comparison = choice("Compare with", chart, "compare", comparisonChoices);
  const run = async () => {
    comparison.hidden = !canCompare(chart);
    for (const [view, control] of viewFields) control.hidden = view !== chart.view;
    list.classList.toggle("of-values", chart.view !== "");
    preview.show(edited);
    const { panel } = preview; // whose query has the values of the variables
    const scale = await fetchScale({ ...(panel?.query ?? drafts[0]), unit: drafts[0].unit });
    if (panel === preview.panel) thresholds.setScale(scale);
  };
  const fill = (focused) => {
    const change = (start, removed, ...added) => () => {
      drafts.splice(start, removed, ...added);
      fill(Math.min(start, drafts.length - 1));
      run();
    };
    const onclick = change(drafts.length, 0, { ...another(chart), mode: "promql" });
    const remove = (i) => drafts.length > 1 && change(i, 1);
    list.replaceChildren(
      ...drafts.map((query, i) => queryFields(query, i, { suggestions, run, remove: remove(i) })),
      el("button", { type: "button", class: "quiet", hidden: drafts.length >= queriesMax, onclick }, "Add a query"));
    list.children[focused]?.querySelector("textarea, input").focus();
  };
  fill();

  const limit = (name) => bind(chart, name, el("input", { name, type: "number", step: "any", placeholder: "auto" }));
  const names = [...board.chosen.keys(), "__rate_interval", "__range"].map((name) => `$${name}`).join(", ");
  const title = saved === null ? "Add a panel" : "Edit the panel";
  const save = async () => {
    const refits = saved === null || time.range !== ranges.current;
    return onSave(edited(refits && await hasDates(read(edited().questions)) ? "UTC" : chart.zone));
  };
  const element = boardDialog(title, save,
    el("div", { class: "fields" },
      grow(field("Title", bind(heading, "title", el("input", { name: "title", maxlength: 300 })))),
      choice("View", chart, "view", views), viewFields.map(([, control]) => control)),
    el("div", { class: "fields" },
      choice("Range", time, "range", [...ranges.all.keys()]),
      choice("The reader's range", chart, "own_range", ownRangeChoices), comparison,
      field("Axis min", limit("min")), field("Axis max", limit("max"))),
    list, el("p", { class: "soft" }, `Variables: ${names}`), thresholds.root, preview.root);
  element.addEventListener("change", run);
  element.addEventListener("close", () => preview.close());
  run();
  return element;
}

// rangeChoices returns the time ranges of a panel by their labels, and the label of the one that it has.
function rangeChoices({ span, hasSpan, from, to }) {
  const labelOf = (time) => {
    if (time.from !== "" || time.to !== "") return `${time.from || time.span} to ${time.to || "now"}`;
    if (!time.hasSpan) return "auto";
    return time.span === "all" ? "all data" : `last ${time.span}`;
  };
  const own = { span, hasSpan, from, to };
  const presets = ["", ...spans, "all"].map((one) => ({ span: one || "1h", hasSpan: one !== "", from: "", to: "" }));
  return { all: new Map([...presets, own].map((time) => [labelOf(time), time])), current: labelOf(own) };
}

// bind makes a control show and change a property of draft. A select gets an option for a value that it lacks.
function bind(draft, name, control, { write = String, parse = (text) => text.trim() } = {}) {
  const input = control.querySelector("input, textarea") ?? control;
  const value = write(draft[name]);
  if (input.options && ![...input.options].some((option) => option.value === value)) input.append(...options([value]));
  input.value = value;
  for (const event of ["input", "change"]) {
    input.addEventListener(event, () => {
      draft[name] = parse(input.value);
    });
  }
  return control;
}

function grow(labelled) {
  labelled.classList.add("grow");
  return labelled;
}

const asLines = {
  write: (lines) => lines.join("\n"),
  parse: (text) => text.split("\n").map((line) => line.trim()).filter(Boolean),
};

function queryFields(query, i, { suggestions, run, remove }) {
  const name = (text) => (i === 0 ? text : `${text}-${i + 1}`); // names are unique in the page
  const input = (key, placeholder) => bind(query, key, el("input", { name: name(key), placeholder }));
  const select = (key, choices) => bind(query, key, el("select", { name: name(key) }, options(choices)));
  const area = (key, rows, how) => bind(query, key, el("textarea", { name: name(key), rows }), how);
  const editor = () => promqlEditor({ name: name("promql"), value: query.promql, suggestions, onRun: run });
  const source = {
    promql: () => field("PromQL", bind(query, "promql", editor())),
    sql: () => field("SQL, with $from, $to and $window", area("sql", 4)),
    form: () => el("div", { class: "fields" },
      grow(field("Metric", complete(input("metric"), suggestions.metrics()))),
      functionFields(query, select("agg", functions), input("hold", "not set")), field("By", input("by")),
      grow(field("Filters, one per line", area("filters", Math.max(1, query.filters.length), asLines)))),
  };
  const fields = (source[query.mode] ?? source.form)();
  const unit = select("unit", [["", "auto"], ...unitChoices]);
  const label = `Remove query ${i + 1}`;
  const group = el("div", { class: "query", role: "group", "aria-label": `Query ${i + 1}` },
    fields,
    el("div", { class: "fields" },
      grow(field("Legend", input("legend", "{{instance}}"))),
      field("Unit", unit), field("Decimals", select("decimals", decimalsChoices)),
      (remove || query.levels !== "") && levelsButton(query, name("levels")),
      remove && el("button", { type: "button", class: "quiet", onclick: remove, "aria-label": label }, "Remove")));
  tieSettings(query, group, fields.querySelector("input, textarea"));
  return group;
}

// levelsButton edits the thresholds of one query of a stat or table.
function levelsButton(draft, name) {
  const onclick = () => editThresholds({ ...draft, thresholds: draft.levels }, (levels) => {
    draft.levels = levels;
    button.dispatchEvent(new Event("change", { bubbles: true }));
  });
  const button = el("button", { type: "button", name, class: "quiet levels", onclick }, "Own thresholds");
  return button;
}

// functionFields labels the controls of a draft's function and hold. The second shows only where it applies.
function functionFields(draft, agg, hold) {
  const optional = field("Hold", withHolds(hold));
  const question = holdQuestion(hold);
  const update = () => {
    optional.hidden = !isTimeWeighted(draft);
    question.hidden = optional.hidden || draft.hold !== "";
  };
  agg.addEventListener("change", update);
  for (const event of ["input", "change"]) hold.addEventListener(event, update);
  update();
  return [grow(field("Function", agg)), optional, question];
}

// tieSettings resets the settings of a draft, such as its unit and its mappings, for as long as its source names other
// metrics than they were chosen for.
function tieSettings(draft, group, source) {
  let chosen = { ...draft };
  for (const event of ["input", "change"]) {
    group.addEventListener(event, ({ target }) => {
      const names = Object.keys(noQuerySettings);
      const controlOf = (name) => group.querySelector(`[name|="${name}"]`);
      if (names.map(controlOf).includes(target)) chosen = { ...draft };
      if (target !== source) return;
      const settings = { ...chosen, ...endedOfQuery(chosen, draft) };
      for (const name of names) {
        draft[name] = settings[name];
        if (controlOf(name) !== null) controlOf(name).value = draft[name];
      }
    });
  }
}

class Preview {
  constructor(board) {
    Object.assign(this, { board, root: el("div", { class: "panel-preview", role: "group", "aria-label": "Preview" }) });
  }

  // show runs the chart that edited() returns, or shows why there is none.
  show(edited) {
    this.close();
    let chart;
    try {
      chart = edited();
    } catch (failure) {
      this.root.replaceChildren(el("p", { class: "note" }, failure.message));
      return;
    }
    this.turn = new AbortController();
    this.panel = new Panel(chart);
    this.panel.select(this.board.chosen, this.board.override, hasRange(this.panel.template) ? null : this.board.fitted);
    this.panel.link.removeAttribute("href"); // following it would leave the dialog open over another page
    this.root.replaceChildren(this.panel.root);
    loadPanels([this.panel], this.turn.signal);
  }

  close() {
    this.turn?.abort();
    this.panel?.close();
  }
}
