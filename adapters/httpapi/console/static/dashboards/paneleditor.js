// The dialog that edits a panel, with a preview. Its fields write into a copy of the chart, so that whatever has no
// field here, such as the refresh interval, is saved unchanged.

import { canCompare, comparisons } from "../query/comparison.js";
import { hasDates } from "../query/fit.js";
import { isAggregate } from "../query/functions.js";
import { lookAfterEdit, lookOf, looks, statLookOf, statLooks, statLooksFor, tops } from "../query/look.js";
import { another, calendar, hasInput, hasRange, moves, read, spans, together, windows } from "../query/query.js";
import { calendarNameOf, calendarRanges } from "../query/range.js";
import { el, field, options } from "../widgets/dom.js";
import { ThresholdEditor, fetchScale } from "../widgets/thresholdeditor.js";
import { typosIn } from "../widgets/typos.js";
import { boardDialog } from "./boarddialog.js";
import { Panel, loadPanels } from "./panel.js";
import { PanelQueries } from "./panelqueries.js";
import { questionsOf } from "./savechart.js";

const views = [["", "Chart"], ["table", "Table"], ["stat", "Stat"]];
const windowChoices = ["auto", ...new Set([...windows, ...Object.keys(calendar)])];
const figureChoices = [["", "none"], "last", "mean", "max", "total", ["last,mean,max", "last, mean, max"]];
const ownRangeChoices = [["", "overrides it"], ["1", "leaves it"]];

// editPanel edits a saved chart, or a new one if that is null, and returns the dialog. The preview has the board's
// variables and time range. If onSave(chart) throws, the dialog stays open with its text.
export function editPanel(saved, board, onSave) {
  const chart = saved === null ? another(read("")) : read(saved.questions);
  const first = board.sharingTime[0]?.template ?? chart;
  const ranges = rangeChoices(saved === null && moves(first) && first.span !== "all" ? first : chart);
  const time = { range: ranges.current };
  chart.zone = new URLSearchParams(saved?.questions).get("zone") ?? "local"; // not this browser's preference
  const heading = { title: saved?.title ?? "" };
  const drawing = { look: lookOf(chart), statLook: statLookOf(chart) };
  const thresholds = new ThresholdEditor(chart.thresholds, { unit: chart.unit });
  const preview = new Preview(board);
  const common = () => ({ view: chart.view, window: chart.window, ...ranges.all.get(time.range) });
  const list = new PanelQueries(chart, () => ({ ...common(), variables: [...board.chosen.keys()] }), (before) => {
    const look = lookAfterEdit(before.filter(hasInput), drafts.filter(hasInput));
    drawing.look = lookOf({ ...looks[drawing.look], ...look });
    element.querySelector("[name=look]").value = drawing.look;
    run();
    if (saved === null) fitting = fitRange();
  });
  const { drafts } = list;
  let fitting;
  // The last hour has no rows with plain dates, so they start with all data, as in Explore.
  const fitRange = async () => {
    if (time.range !== "auto" || !await hasDates(together(drafts)).catch(() => false) || time.range !== "auto") return;
    const select = element.querySelector("[name=range]");
    select.value = "all data";
    select.dispatchEvent(new Event("change", { bubbles: true }));
  };

  const edited = (zone = chart.zone) => {
    const { view, min, max, figures, own_range, top } = chart;
    const columns = drafts.some(({ ref }) => ref !== "") ? chart.columns : ""; // they end with their queries
    const shared = {
      ...common(), min, max, figures, columns, own_range, top, zone, thresholds: thresholds.read(),
      compare: canCompare(chart) ? chart.compare : "",
      ...looks[drawing.look], ...(view === "stat" && statLooks[drawing.statLook]),
    };
    const all = drafts.filter(hasInput).map((query) => ({ ...query, ...shared }));
    if (all.length === 0) throw new Error("Choose a metric, or write a query.");
    return { title: heading.title, questions: questionsOf(together(all)) };
  };
  const choice = (label, draft, name, all) => field(label, bind(draft, name, el("select", { name }, options(all))));
  const columnChoices = chart.columns === "" ? [] : [[chart.columns, "as imported"]];
  const viewFields = [
    ["", choice("Style", drawing, "look", Object.keys(looks))],
    ["", choice("Window", chart, "window", windowChoices)],
    ["", choice("Legend values", chart, "figures", figureChoices)],
    ["stat", choice("Style", drawing, "statLook", Object.keys(statLooks))],
    ["table", choice("Columns", chart, "columns", [["", "all"], ...columnChoices])],
  ];
  const comparison = choice("Compare with", chart, "compare", [["", "nothing"], ...comparisons]);
  const series = choice("Series", chart, "top", [["", "auto"], ...tops, "all"]);
  const run = async () => {
    series.hidden = chart.view !== "" && !drafts.some(isAggregate);
    comparison.hidden = !canCompare(chart);
    for (const [view, control] of viewFields) control.hidden = view !== chart.view;
    const offered = statLooksFor(drafts.filter(hasInput));
    for (const look of element.querySelector("[name=statLook]").options) look.hidden = !offered.includes(look.value);
    list.root.classList.toggle("of-values", chart.view !== "");
    preview.show(edited);
    const { panel } = preview; // whose query has the values of the variables
    const scale = await fetchScale({ ...(panel?.query ?? drafts[0]), unit: drafts[0].unit });
    if (panel === preview.panel) thresholds.setScale(scale);
  };

  const limit = (name) => bind(chart, name, el("input", { name, type: "number", step: "any", placeholder: "auto" }));
  const names = [...board.chosen.keys(), "__rate_interval", "__range"].map((name) => `$${name}`).join(", ");
  const title = saved === null ? "Add a panel" : "Edit the panel";
  const save = async () => {
    list.commit();
    await fitting;
    const refits = saved === null || time.range !== ranges.current;
    return onSave(edited(refits && await hasDates(read(edited().questions)) ? "UTC" : chart.zone));
  };
  const typos = typosIn(saved?.questions ?? "").errors;
  const element = boardDialog(title, save,
    typos.map((text) => el("p", { class: "alarm" }, `${text} Saving removes it.`)),
    el("div", { class: "fields" },
      grow(field("Title", bind(heading, "title", el("input", { name: "title", maxlength: 300 })))), viewTabs(chart)),
    list.root,
    el("div", { class: "fields" },
      choice("Range", time, "range", [...ranges.all.keys()]), comparison, viewFields.map(([, control]) => control),
      series),
    preview.root,
    el("div", { class: "fields" },
      choice("The reader's range", chart, "own_range", ownRangeChoices),
      field("Axis min", limit("min")), field("Axis max", limit("max"))),
    thresholds.root, el("p", { class: "soft" }, `Variables: ${names}`));
  element.addEventListener("change", ({ target }) => target.closest(".query-form") === null && run());
  element.addEventListener("close", () => preview.close());
  if (saved === null) list.root.querySelector("input").focus();
  run();
  return element;
}

// viewTabs chooses the view of a chart, and fires the events of a field.
function viewTabs(chart) {
  const mark = () => tabs.forEach((tab) => {
    tab.ariaCurrent = tab.value === chart.view ? "true" : null;
  });
  const onclick = ({ target }) => {
    chart.view = target.value;
    mark();
    for (const event of ["input", "change"]) target.dispatchEvent(new Event(event, { bubbles: true }));
  };
  const tabs = views.map(([value, label]) => el("button", { type: "button", value, onclick }, label));
  mark();
  return el("div", { class: "tabs", role: "group", "aria-label": "View" }, tabs);
}

// rangeChoices returns the time ranges of a panel by their labels, and the label of the one that it has.
function rangeChoices({ span, hasSpan, from, to }) {
  const labelOf = (time) => {
    if (time.from !== "" || time.to !== "") {
      return calendarNameOf(time) ?? `${time.from || time.span} to ${time.to || "now"}`;
    }
    if (!time.hasSpan) return "auto";
    return time.span === "all" ? "all data" : `last ${time.span}`;
  };
  const own = { span, hasSpan, from, to };
  const presets = ["", ...spans, "all"].map((one) => ({ span: one || "1h", hasSpan: one !== "", from: "", to: "" }));
  const periods = [...calendarRanges.values()].map((ends) => ({ ...presets[0], ...ends }));
  return { all: new Map([...presets, ...periods, own].map((time) => [labelOf(time), time])), current: labelOf(own) };
}

// bind makes a control show and change a property of draft. A select gets an option for a value that it lacks.
function bind(draft, name, input) {
  const value = draft[name];
  if (input.options && ![...input.options].some((option) => option.value === value)) input.append(...options([value]));
  input.value = value;
  for (const event of ["input", "change"]) {
    input.addEventListener(event, () => {
      draft[name] = input.value.trim();
    });
  }
  return input;
}

function grow(labelled) {
  labelled.classList.add("grow");
  return labelled;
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
    const { chosen, override, fitted, compare } = this.board;
    this.panel.select(chosen, override, hasRange(this.panel.template) ? null : fitted, compare);
    this.panel.link.removeAttribute("href"); // following it would leave the dialog open over another page
    this.root.replaceChildren(this.panel.root);
    loadPanels([this.panel], this.turn.signal);
  }

  close() {
    this.turn?.abort();
    this.panel?.close();
  }
}
