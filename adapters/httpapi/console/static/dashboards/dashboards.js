// The Dashboards page: the list of saved and built-in dashboards, or the one that the URL names.

import { readsSomeSeries, request, url } from "../base/api.js";
import { counted } from "../base/format.js";
import { announce, el, escapeControls, every } from "../widgets/dom.js";
import { reasonOf, showsOutage } from "../widgets/failure.js";
import { onRecovery } from "../widgets/status.js";
import { Board } from "./board.js";
import { createDashboard } from "./boardeditor.js";
import { importDashboard } from "./boardimport.js";
import { builtIn } from "./builtin.js";
import { findRenamed } from "./follower.js";
import { dashboardAddress, dashboardPath, savedDashboard, savedDashboards } from "./saved.js";

// availableBuiltIn returns the built-in dashboards whose metrics exist, each with its address in the console.
export async function availableBuiltIn(signal) {
  const selectors = builtIn.map(({ needs }) => ["match[]", needs]);
  const { data } = await request(url("/api/v1/label/__name__/values", selectors), { signal });
  return builtIn.filter(({ needs }) => data.includes(needs))
    .map((dashboard) => ({ ...dashboard, address: `${dashboardAddress(dashboard.name)}&builtin=1` }));
}

const keyOf = (parameters) => JSON.stringify([parameters.get("name"), parameters.has("builtin")]);
const searchMin = 7; // saved dashboards, from which the list has a search

const problem = (text) => el("p", { class: "problem", role: "alert" }, text);

// dashboards shows what the URL names. onUpdate receives a function that shows another URL; the panels of a dashboard
// stay while only its time range or variables change.
export function dashboards(main, search, signal, onUpdate) {
  let shown = null;
  const show = (next) => {
    const parameters = new URLSearchParams(next);
    document.body.classList.toggle("kiosk", parameters.has("kiosk") && parameters.has("name"));
    if (shown?.board !== undefined && keyOf(shown.board.parameters) === keyOf(parameters)) {
      shown.board.navigate(parameters);
      return;
    }
    shown?.leave.abort();
    const here = { search: next, leave: new AbortController() };
    shown = here;
    document.title = `${escapeControls(parameters.get("name") || "Dashboards")} · RaftMetrics`;
    main.replaceChildren(el("p", { class: "note", role: "status" }, "Loading…"));
    open(main, parameters, here.leave.signal).then((board) => {
      here.board = board;
    });
  };
  signal.addEventListener("abort", () => {
    shown.leave.abort();
    document.body.classList.remove("kiosk");
  });
  onRecovery(signal, () => {
    if (!showsOutage(main)) return;
    if (shown.board === undefined) show(shown.search);
    else shown.board.show(shown.board.parameters);
  });
  show(search);
  every(15, signal, () => shown.board === undefined && showsOutage(main) && show(shown.search));
  onUpdate(show);
}

// open shows a dashboard and returns it, or shows the list.
async function open(main, parameters, signal) {
  try {
    if (!parameters.get("name")) return await list(main, signal);
    const { dashboard, warning } = await find(parameters, signal);
    signal.throwIfAborted();
    const board = new Board(dashboard, parameters, signal);
    main.replaceChildren(board.root);
    announce(dashboard.name);
    if (warning !== undefined) main.prepend(problem(warning));
    return board;
  } catch (failure) {
    if (signal.aborted) return undefined;
    main.replaceChildren(el("h1", {}, parameters.get("name")), problem(reasonOf(failure)),
      el("a", { href: "#/dashboards" }, "All dashboards"));
    return undefined;
  }
}

// find returns the dashboard that the URL names. A saved one takes precedence over a built-in one of its name. A
// built-in one also opens while the saved ones cannot be read: the cluster's is needed most without a leader.
async function find(parameters, signal) {
  const name = parameters.get("name");
  const fallback = builtIn.find((dashboard) => dashboard.name === name);
  if (fallback === undefined) return { dashboard: await findSaved(name, signal) };
  if (parameters.has("builtin")) return { dashboard: fallback };
  try {
    return { dashboard: (await savedDashboard(name, signal)) ?? fallback };
  } catch (failure) {
    if (failure.status === 403) return { dashboard: fallback };
    return { dashboard: fallback, warning: `This is the built-in one; saved ones cannot be read: ${failure.message}` };
  }
}

async function findSaved(name, signal) {
  try {
    return await request(dashboardPath(name), { signal });
  } catch (failure) {
    const renamed = failure.code === "document_unknown" ? await findRenamed(name, signal) : undefined;
    if (renamed === undefined) throw failure;
    return renamed;
  }
}

async function list(main, signal) {
  const [saved, available] = await Promise.allSettled([savedDashboards(signal), availableBuiltIn(signal)]);
  signal.throwIfAborted();
  const section = (title, { value, reason }, none) => el("section", {}, el("h2", {}, title),
    reason !== undefined ? problem(reasonOf(reason)) : value.length === 0 ? el("p", { class: "note" }, none) :
      el("ul", { class: "boards" }, value.map(card)));
  if (readsSomeSeries()) {
    const builtInSection = available.value?.length > 0 ? section("Built in", available) : "";
    main.replaceChildren(el("h1", {}, "Dashboards"), saved.value?.length >= searchMin ? searchField(main) : "",
      section("Shared with you", saved, "No dashboard is shared with this token yet."), builtInSection);
    return;
  }
  const needs = builtIn.map(({ name, needs }) => `${name} with ${needs}`).join(", ");
  const reload = () => open(main, new URLSearchParams(), signal);
  main.replaceChildren(
    el("div", { class: "row apart" }, el("h1", {}, "Dashboards"),
      el("div", { class: "row needs-admin" },
        el("button", { type: "button", class: "quiet", onclick: () => importDashboard(reload) }, "Import from Grafana"),
        el("button", { type: "button", class: "quiet", onclick: () => createDashboard() }, "New dashboard"))),
    saved.value?.length >= searchMin ? searchField(main) : "",
    section("Saved", saved, ["There is none yet. ", el("span", { class: "needs-admin" },
      "Create or import one, or press “Save this chart” in ", el("a", { href: "#/explore" }, "Explore"), ".")]),
    section("Built in", available, `They appear when their metrics exist: ${needs}.`));
}

// searchField hides the cards whose names lack one of its words.
function searchField(main) {
  const note = el("span", { class: "note", role: "status" });
  const oninput = ({ target }) => {
    const words = target.value.toLowerCase().split(/\s+/);
    const cards = [...main.querySelectorAll(".boards li")];
    for (const one of cards) one.hidden = !words.every((word) => one.firstChild.text.toLowerCase().includes(word));
    note.textContent = cards.every(({ hidden }) => hidden) ? "No dashboard matches." : "";
  };
  const label = "Find a dashboard";
  const input = el("input", { type: "search", class: "find", placeholder: label, "aria-label": label, oninput });
  return el("div", { class: "row" }, input, note);
}

function card({ name, address = dashboardAddress(name), charts }) {
  return el("li", {}, el("a", { href: address }, name), el("span", { class: "soft" }, counted(charts.length, "panel")));
}
