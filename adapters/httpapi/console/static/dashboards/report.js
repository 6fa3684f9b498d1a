// @ts-check
// A dashboard on paper: the button that prints it, and what the controls would tell a reader of the screen.

import { zoneName } from "../base/zone.js";
import { rangeText } from "../query/rangetext.js";
import { choicesText } from "../query/variables.js";
import { el } from "../widgets/dom.js";

/** @typedef {import("./board.js").Board} Board */

const tick = 100; // milliseconds

export class Report {
  root = el("p", { class: "on-paper" });
  button = el("button", { type: "button", class: "quiet", onclick: () => this.print() }, "Print");
  /** While this is set, the dashboard also loads the panels that are out of sight. */
  isLoading = false;
  #board;
  #signal;

  /**
   * @param {Board} board
   * @param {AbortSignal} signal ends with the dashboard
   */
  constructor(board, signal) {
    this.#board = board;
    this.#signal = signal;
    addEventListener("beforeprint", () => this.describe(), { signal });
  }

  /** print waits for the panels. A second click gives that up. */
  async print() {
    this.isLoading = !this.isLoading;
    this.button.textContent = "Loading…";
    while (this.isLoading && !this.#signal.aborted && !this.#board.refresher.isLoaded) {
      await new Promise((resolve) => setTimeout(resolve, tick));
    }
    this.button.textContent = "Print";
    if (!this.isLoading || this.#signal.aborted) return;
    this.isLoading = false;
    window.print();
  }

  /** describe names the range of the values that are shown, which may be older than the moment of printing. */
  describe() {
    const { sharingTime, enlargement, differ, override, chosen, dashboard } = this.#board;
    const shown = enlargement.panel ?? sharingTime.find((/** @type {any} */ panel) => panel.loadedRange);
    const range = differ && override === null && !enlargement.panel ? undefined : shown?.loadedRange;
    const period = range ? rangeText(range) : "Each panel names its period";
    const visible = dashboard.variables.filter((/** @type {Variable} */ { hidden }) => !hidden)
      .map((/** @type {Variable} */ { name, title }) => [title || name, chosen?.get(name) ?? []]);
    this.root.replaceChildren(el("span", {},
      [period, `times in ${zoneName()}`, choicesText(visible)].filter(Boolean).join(" · ")));
  }
}
