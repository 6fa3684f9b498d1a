// @ts-check
// One panel in place of all of a dashboard's. The URL names it by its title, so that a link survives a new order:
//
//   panel   the saved title, with the names of its variables
//   nth     how many panels of that title come before it
//   of-NAME the value of the variable NAME, for which the panel or its row is repeated

import { hasInput, queries, read } from "../query/query.js";
import { sourceOf } from "../query/sources/source.js";
import { el, update } from "../widgets/dom.js";
import { chartRuleAddress } from "../widgets/rulelinks.js";
import { imageButton } from "../chart/image.js";

/** @typedef {import("./panel.js").Panel} Panel */

/** @param {string[]} parameter */
const namesPanel = ([name]) => name === "panel" || name === "nth" || name.startsWith("of-");

/**
 * withoutPanel returns the parameters of the whole dashboard.
 * @param {URLSearchParams} parameters
 */
export const withoutPanel = (parameters) => new URLSearchParams([...parameters].filter((one) => !namesPanel(one)));

/**
 * keyOf returns the parameters that name a panel.
 * @param {Panel} panel
 * @param {Panel[]} originals all panels, without their repetitions
 */
function keyOf({ saved, chosen }, originals) {
  const key = new URLSearchParams({ panel: saved.title });
  const nth = originals.filter((one) => one.saved.title === saved.title).findIndex((one) => one.saved === saved);
  if (nth > 0) key.set("nth", String(nth));
  for (const name of [saved.row_repeat, saved.repeat]) {
    if (chosen.get(name)?.length > 0) key.set(`of-${name}`, chosen.get(name)[0]);
  }
  return key;
}

export class Enlargement {
  root = el("div", { class: "enlargement", hidden: true });
  /** @type {Panel | undefined} */
  panel;
  /** @type {Panel | undefined} the same panel in the grid */
  #small;
  #back = el("a", { title: "Escape" }, "‹ All panels");
  #links = el("div", { class: "row" });
  #image = imageButton(() => /** @type {Panel} */ (this.panel).picture());
  #body = el("div");
  #scrolled = 0;
  #grid;
  #newPanel;

  /**
   * @param {import("./boardgrid.js").Grid} grid
   * @param {(chart: SavedChart) => Panel} newPanel
   * @param {AbortSignal} signal ends with the dashboard
   */
  constructor(grid, newPanel, signal) {
    this.#grid = grid;
    this.#newPanel = newPanel;
    this.root.append(el("div", { class: "row apart panel-actions" }, this.#back,
      el("div", { class: "row wrap" }, this.#links, this.#image)), this.#body);
    signal.addEventListener("abort", () => this.panel?.close());
    document.addEventListener("keydown", (event) => {
      const isTaken = event.defaultPrevented || document.querySelector("dialog[open]") !== null;
      if (event.key === "Escape" && this.isOpen && !isTaken) this.#back.click();
    }, { signal });
  }

  get isOpen() {
    return !this.root.hidden;
  }

  /**
   * show links the title of each panel in the grid to its enlargement, and opens the one that a URL names, if any.
   * @param {URLSearchParams} parameters
   * @param {object} board
   * @param {Panel[]} board.panels without their repetitions
   * @param {boolean} board.isResolved whether the values of the variables are known
   * @param {(panel: Panel, chosen: Chosen) => void} board.select gives a panel its variables and its time range
   */
  show(parameters, { panels, isResolved, select }) {
    const whole = `#/dashboards?${withoutPanel(parameters)}`;
    this.#back.href = whole;
    const keyed = [...this.#grid.shown.keys()].filter(({ view }) => view !== "hosts")
      .map((panel) => ({ panel, key: keyOf(panel, panels) }));
    for (const { panel, key } of keyed) panel.link.href = `${whole}&${key}`;
    if (!parameters.has("panel")) {
      this.close();
      return;
    }
    const wanted = [...parameters].filter(namesPanel);
    // While a variable has no values, as in an outage, the only repetition stands for all and says what is wrong.
    const matches = (/** @type {URLSearchParams} */ key) =>
      wanted.every(([name, value]) => (key.has(name) ? key.get(name) === value : name !== "nth"));
    this.#small = keyed.find(({ key }) => matches(key))?.panel;
    if (this.#small?.saved !== this.panel?.saved) this.replace(this.#small?.saved);
    if (this.panel === undefined) {
      const name = wanted.filter(([key]) => key !== "nth").map(([, value]) => `“${value}”`).join(" for ");
      update(this.#body, el("p", { class: "note" }, isResolved ? `This dashboard has no panel ${name}.` : "Loading…"));
    } else {
      select(this.panel, this.#small?.chosen);
      this.panel.link.removeAttribute("href");
    }
    update(this.#links, isResolved && this.panel && linksOf(this.panel));
    this.#image.hidden = this.panel?.chart === undefined;
    this.open();
  }

  /** @param {SavedChart} [chart] */
  replace(chart) {
    this.panel?.close();
    this.panel = chart && this.#newPanel(chart);
    this.#body.replaceChildren(this.panel?.root ?? "");
    if (chart?.description) this.#body.append(el("p", { class: "note" }, chart.description));
  }

  open() {
    if (this.isOpen) return;
    this.#scrolled = scrollY;
    this.root.hidden = false;
    this.#grid.root.hidden = true;
    scrollTo(0, 0);
    this.panel?.root.scrollIntoView({ block: "nearest" }); // on a phone, the variables fill the screen
    this.#back.focus({ preventScroll: true });
  }

  close() {
    if (!this.isOpen) return;
    this.replace(undefined);
    this.root.hidden = true;
    this.#grid.root.hidden = false;
    scrollTo(0, this.#scrolled);
    this.#small?.link.focus();
  }
}

/** @param {Panel} panel */
function linksOf({ exploreAddress = "", link }) {
  const [query, ...others] = queries(read(exploreAddress.split("?")[1])).filter(hasInput);
  if (query === undefined) return [];
  const canAlert = others.length === 0 && sourceOf(query).canAlert(query);
  return [
    canAlert && el("a", { href: chartRuleAddress(query), class: "needs-admin" }, "Alert on this"),
    el("a", { href: `${exploreAddress}&${new URLSearchParams({ title: link.textContent })}` }, "Open in Explore"),
  ];
}
