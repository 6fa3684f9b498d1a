// @ts-check
// The layout of a dashboard's panels: rows that can be collapsed, and repetitions for each value of a variable.

import { isRanking } from "../query/look.js";
import { fillTitle } from "../query/variables.js";
import { el } from "../widgets/dom.js";
import { sameRow } from "./saved.js";

/**
 * @typedef {import("./panel.js").Panel} Panel
 * @typedef {{ key: string, title: string, collapsed: boolean, panels: Panel[] }} Section
 */

const copiesMax = 500; // of all repeated panels together
const nearPixels = 200; // from the viewport, within which a panel loads

export class Grid {
  root = el("div", { class: "panels" });
  /** @type {Map<Panel, Chosen>} the panels and their copies in order, each with its values of the variables */
  shown = new Map();
  /** @type {Map<Panel, Panel[]>} */
  #copies = new Map();
  /** @type {Map<string, HTMLDetailsElement>} by the key of a section */
  #rows = new Map();
  /** @type {unknown[]} */
  #drawn = [];
  #newPanel;
  #observer;

  /**
   * @param {(chart: SavedChart) => Panel} newPanel
   * @param {() => void} onReveal is called when panels may have become visible
   */
  constructor(newPanel, onReveal) {
    this.#newPanel = newPanel;
    this.#observer = new IntersectionObserver(onReveal, { rootMargin: `${nearPixels}px` });
  }

  close() {
    this.#observer.disconnect();
    this.shown.forEach((_, panel) => panel.close());
  }

  /** expanded returns the panels that are in no collapsed row. */
  expanded() {
    return [...this.shown.keys()].filter(({ root }) => root.closest("details:not([open])") === null);
  }

  /** visible returns those of them that are in or near the viewport. */
  visible() {
    return this.expanded().filter(({ root }) => {
      const { top, bottom } = root.getBoundingClientRect();
      return bottom >= -nearPixels && top <= innerHeight + nearPixels;
    });
  }

  /**
   * arrange shows panels, and closes those that it no longer needs. A panel is its own first repetition.
   * @param {Panel[]} panels
   * @param {Chosen} chosen
   */
  arrange(panels, chosen) {
    const before = this.shown;
    const spare = this.#copies;
    this.shown = new Map();
    this.#copies = new Map(panels.map((panel) => [panel, []]));
    let copies = 0;
    /** @type {(original: Panel, values: Chosen) => Panel[]} */
    const place = (original, values) => {
      let panel = original;
      if (this.shown.has(original)) {
        copies++;
        if (copies > copiesMax) return [];
        panel = spare.get(original)?.shift() ?? this.#newPanel(original.saved);
        this.#copies.get(original)?.push(panel);
      }
      this.shown.set(panel, values);
      return [panel];
    };
    const sections = runsOf(panels, (a, b) => sameRow(a.saved, b.saved)).flatMap((row, i) => {
      const { row: title = "", row_collapsed: collapsed = false, row_repeat: repeat } = row[0].saved;
      return repetitions(repeat, chosen).map((ofRow, j) => ({
        key: `${i} ${j} ${title}`,
        title: fillTitle(title, ofRow),
        collapsed,
        panels: row.flatMap((panel) => repetitions(panel.saved.repeat, ofRow).flatMap((own) => place(panel, own))),
      }));
    });
    before.forEach((_, panel) => this.shown.has(panel) || panel.close());
    this.draw(sections.filter((section) => section.panels.length > 0), copies > copiesMax);
  }

  /**
   * @param {Section[]} sections
   * @param {boolean} isCut
   */
  draw(sections, isCut) {
    const layout = [isCut, ...sections.flatMap(({ title, panels }) => [title, ...panels])];
    if (layout.length === this.#drawn.length && layout.every((part, i) => part === this.#drawn[i])) return;
    this.#drawn = layout;
    this.root.replaceChildren(...sections.flatMap((section) => this.elementsOf(section)));
    if (sections.length === 0) this.root.append(el("p", { class: "note" }, "This dashboard has no panels."));
    if (isCut) {
      this.root.prepend(el("p", { class: "problem" },
        `Only the first ${copiesMax} repeated panels are shown. Choose fewer values to see the others.`));
    }
    this.#observer.disconnect();
    this.shown.forEach((_, { root }) => this.#observer.observe(root));
  }

  /**
   * Consecutive stats form one line of tiles, and the panels between them a grid.
   * @param {Section} section
   */
  elementsOf({ key, title, collapsed, panels }) {
    const groups = runsOf(panels, (a, b) => classOf(a) === classOf(b))
      .map((run) => el("div", { class: classOf(run[0]) }, run.map(({ root }) => root)));
    if (title === "" && !collapsed) return groups;
    const row = el("details", { class: "board-row", open: this.#rows.get(key)?.open ?? !collapsed },
      el("summary", {}, title || "More panels"), el("div", { class: "panels" }, groups));
    this.#rows.set(key, row);
    return [row];
  }
}

const classes = new Map([["stat", "stat-row"], ["hosts", "host-row"]]);

/**
 * classOf puts a ranking among the charts, since it is as high as they are.
 * @param {Panel} panel
 */
const classOf = ({ view, template }) => (isRanking(template) ? undefined : classes.get(view)) ?? "chart-grid";

/**
 * repetitions returns the values of the variables for each chosen value of one of them, up to more than can be shown.
 * @param {string | undefined} name
 * @param {Chosen} chosen
 */
function repetitions(name = "", chosen) {
  return chosen.get(name)?.each?.slice(0, copiesMax + 2).map((one) => new Map(chosen).set(name, one)) ?? [chosen];
}

/**
 * runsOf groups consecutive panels.
 * @param {Panel[]} panels
 * @param {(a: Panel, b: Panel) => boolean} belongTogether
 */
function runsOf(panels, belongTogether) {
  /** @type {Panel[][]} */
  const runs = [];
  panels.forEach((panel, i) => {
    if (i === 0 || !belongTogether(panels[i - 1], panel)) runs.push([]);
    runs.at(-1)?.push(panel);
  });
  return runs;
}
