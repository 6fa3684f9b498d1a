// @ts-check
// The queries in the editor of a panel: the fields of Explore, over drafts instead of a URL.

import { languages } from "../query/languages.js";
import { decimalsChoices } from "../query/look.js";
import { another, queries, queriesMax } from "../query/query.js";
import { hasReference } from "../query/references.js";
import { endedOfQuery, inMode, noQuerySettings } from "../query/settings.js";
import { withSpacing } from "../query/spacing.js";
import { el, field, keepFocus, options } from "../widgets/dom.js";
import { arrange } from "../widgets/inplace.js";
import { nameIn, queryFields } from "../widgets/queryfields.js";
import { Suggestions } from "../widgets/suggest.js";
import { editThresholds } from "../widgets/thresholdeditor.js";

/** @typedef {{ target: HTMLInputElement }} Change */

const settingNames = /** @type {(keyof Query)[]} */ (Object.keys(noQuerySettings));

export class PanelQueries {
  root = el("div", { class: "query-form" });
  /** @type {Query[]} changed in place */
  drafts;
  /** @type {WeakMap<Query, Query>} each draft as it was when its settings, such as its unit, were chosen */
  #chosen = new WeakMap();
  #suggestions = new Suggestions();
  #isDrawing = false;
  #shared;
  #onChange;

  /**
   * @param {Query} chart
   * @param {() => Partial<Query>} shared returns the view, the window and the time range as they are edited, and the
   *   names of the dashboard's variables
   * @param {(before: Query[]) => void} onChange
   */
  constructor(chart, shared, onChange) {
    this.drafts = queries(chart);
    this.#shared = shared;
    this.#onChange = onChange;
    this.draw();
  }

  /** commit takes over what is being typed. It throws if that is no filter. */
  commit() {
    this.root.querySelector(":focus")?.blur();
    const invalid = this.root.querySelector(":invalid");
    if (invalid !== null) throw new Error(`${invalid.value} is not a filter such as host=web-1 or host=~web-.*`);
  }

  /**
   * change draws the fields in a later task, when it is known whether the pointer or Tab has moved on to another.
   * @param {() => void} apply
   * @param {number} [focused] the index of a query whose first field gets the focus
   */
  change(apply, focused) {
    if (this.#isDrawing) return; // a field that is being replaced fires events
    const before = this.drafts.map((draft) => ({ ...draft }));
    const source = document.activeElement;
    apply();
    this.root.dispatchEvent(new Event("input", { bubbles: true })); // the dialog has unsaved changes
    this.#onChange(before);
    setTimeout(() => {
      this.draw(document.activeElement === source ? null : document.activeElement);
      this.root.querySelector(`[data-part="${focused}"] :is(input, textarea)`)?.focus();
    });
  }

  /**
   * edit resets the settings of a draft for as long as it names other metrics than they were chosen for.
   * @param {Query} draft
   * @param {Query} next
   */
  edit(draft, next) {
    this.change(() => {
      const choosesSetting = settingNames.some((name) => next[name] !== draft[name]);
      const chosen = choosesSetting ? next : this.#chosen.get(draft) ?? { ...draft };
      this.#chosen.set(draft, chosen);
      const settings = Object.fromEntries(settingNames.map((name) => [name, chosen[name]]));
      Object.assign(draft, next, settings, endedOfQuery(chosen, next));
    });
  }

  /**
   * @param {Query} draft
   * @param {Query["mode"]} mode
   */
  async switchLanguage(draft, mode) {
    const shared = this.#shared();
    // The translation must suit any choice, so its samples are measured without the filters that depend on one.
    const filters = draft.filters.filter((text) => !hasReference(text, shared.variables ?? []));
    const { spacing, formSpacing } = await withSpacing({ ...draft, ...shared, filters });
    this.change(() => {
      Object.assign(draft, inMode([{ ...draft, ...this.#shared(), spacing, formSpacing }], 0, mode));
      this.#chosen.delete(draft);
    }, this.drafts.indexOf(draft));
  }

  /** @param {Element | null} inUse a control that stays, since replacing it would lose a click or close its list */
  draw(inUse = null) {
    const add = () => this.change(() => {
      this.drafts.push({ ...another(this.drafts[0]), mode: this.drafts[0].mode });
    }, this.drafts.length);
    const button = el("button", { type: "button", class: "quiet", onclick: add }, "Add a query");
    button.hidden = this.drafts.length >= queriesMax;
    const rows = [...this.drafts.map((draft, i) => this.rowOf(draft, i)), el("div", { class: "buttons" }, button)];
    this.#isDrawing = true;
    keepFocus(this.root, () => arrange(this.root, rows.map((row, i) => keeping(inUse, this.root.children[i], row))));
    this.#isDrawing = false;
    for (const input of this.root.querySelectorAll("input")) input.setAttribute("form", ""); // Enter does not save
  }

  /**
   * @param {Query} draft
   * @param {number} i
   */
  rowOf(draft, i) {
    const nameOf = nameIn(i);
    const go = (/** @type {Query} */ next) => this.edit(draft, next);
    const remove = this.drafts.length > 1 && (() => this.change(() => {
      this.drafts.splice(i, 1);
    }, Math.min(i, this.drafts.length - 2)));
    const tabs = Object.entries(languages).map(([mode, { label }]) => el("button", {
      type: "button", "aria-current": mode === draft.mode ? "true" : null,
      onclick: () => this.switchLanguage(draft, /** @type {Query["mode"]} */ (mode)),
    }, label));
    /** @param {"legend" | "decimals"} name */
    const bound = (name) => ({
      name: nameOf(name), onchange: (/** @type {Change} */ { target }) => go({ ...draft, [name]: target.value.trim() }),
    });
    const legend = field("Legend",
      el("input", { ...bound("legend"), value: draft.legend, placeholder: "{{instance}}" }));
    const decimals = field("Decimals", el("select", bound("decimals"), options(decimalsChoices, draft.decimals)));
    legend.classList.add("by");
    const onclick = () => editThresholds(/** @type {Query} */ ({ ...draft, thresholds: draft.levels }),
      (levels) => go({ ...draft, levels }));
    const levels = el("button", { type: "button", name: nameOf("levels"), class: "quiet levels", onclick },
      "Own thresholds");
    levels.hidden = this.drafts.length === 1 && draft.levels === "";
    const row = queryFields(draft, i, { tabs, suggestions: this.#suggestions, go, remove });
    row.querySelector(".unit").after(decimals, legend, levels);
    return row;
  }
}

/**
 * keeping returns the row to show: the new one, or the present one with the new parts around the control in use.
 * @param {Element | null} inUse
 * @param {Element | undefined} present
 * @param {Element} next
 */
function keeping(inUse, present, next) {
  const kept = [...present?.children ?? []].find((part) => part.contains(inUse));
  const nameOf = (/** @type {Element} */ part) => part.querySelector("[name]")?.getAttribute("name") ?? part.className;
  const twin = kept && [...next.children].find((part) => nameOf(part) === nameOf(kept));
  if (present === undefined || twin === undefined) return next;
  if (inUse instanceof HTMLSelectElement) inUse.value = twin.querySelector("select")?.value ?? "";
  arrange(present, [...next.children].map((part) => (part === twin ? kept : part)));
  return present;
}
