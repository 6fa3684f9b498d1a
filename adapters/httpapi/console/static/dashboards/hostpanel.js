// @ts-check
// The table of hosts as a panel (view=hosts), so that a saved dashboard can hold it like any other.

import { now } from "../base/api.js";
import { iso } from "../query/range.js";
import { HostTable } from "./hosttable.js";
import { Panel } from "./panel.js";

/** @param {{ questions: string }} saved */
export const listsHosts = ({ questions }) => new URLSearchParams(questions).get("view") === "hosts";

export class HostPanel extends Panel {
  #table = new HostTable();
  #parameters;

  /**
   * @param {{ title: string, questions: string }} saved
   * @param {() => URLSearchParams} parameters of the dashboard, whose time range the links of the hosts keep
   */
  constructor(saved, parameters) {
    super(saved);
    this.#parameters = parameters;
    this.cost = Infinity; // it loads alone, because it moves the charts
    this.root.className = "host-panel";
    this.root.replaceChildren(this.tools, this.#table.root);
  }

  /**
   * @param {TimeRange} range
   * @param {AbortSignal} signal
   */
  async load({ to }, signal) {
    const kept = ["span", "from", "to", "refresh"].map((name) => [name, this.#parameters().get(name) ?? ""]);
    if (this.#parameters().has("kiosk")) kept.push(["kiosk", "1"]);
    await this.#table.load({ signal, time: iso(Math.min(to, now())), instances: this.chosen.get("instance") }, kept);
    if (signal.aborted) return;
    this.root.classList.remove("outdated");
  }
}
