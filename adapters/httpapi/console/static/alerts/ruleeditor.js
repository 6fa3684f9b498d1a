// The rule editor: a form that creates, changes or deletes one rule, next to its preview.

import { request } from "../base/api.js";
import { tags } from "../base/format.js";
import { writeQuantity } from "../base/quantity.js";
import { formatsPercentage, mayBeMistaken, objectionTo } from "../promql/percentage.js";
import { parseDuration } from "../promql/ruleexpr.js";
import { announce, dialog, el } from "../widgets/dom.js";
import { markError } from "../widgets/editor.js";
import { rulesAddress } from "../widgets/rulelinks.js";
import { Suggestions } from "../widgets/suggest.js";
import { Condition } from "./condition.js";
import { Preview } from "./preview.js";
import { definitionFields, placeFields } from "./ruleform.js";
import {
  apiFolder, defaultPlace, differences, fetchAgain, fetchGroup, fieldsOf, nameOf, removeRule, samePlace, saveRule,
  scheduleOf,
} from "./rulestore.js";
import { summaryOf } from "./rulesummary.js";
import { openCondition } from "./savedcondition.js";

const typingPause = 300; // milliseconds after which the editor follows the expression and the threshold

// Unsaved changes by address. They outlast a visit to another page, and the reload after entering another token.
const drafts = new Map();

// ruleEditor opens the editor for a stored rule, or for a new one with the expression expr. chart is the result of
// watchedOf, if that is where expr comes from.
export async function ruleEditor(root, { stored, expr, chart }, signal) {
  const { files } = await request("/rules", { signal });
  const fresh = stored ? await reopen(stored) : { chart, rule: { alert: "", expr }, place: defaultPlace };
  const editor = new Editor({ files, fresh }, signal);
  await editor.open(drafts.get(location.hash) ?? fresh); // so that no field appears later and moves the others
  root.append(el("div", { class: "rule-editor" }, editor.form, editor.preview.root));
}

// reopen returns the state of the editor for a stored rule. One that was made from a chart is taken apart again.
async function reopen(stored) {
  const { rule, place } = stored;
  const timing = { ...scheduleOf(await fetchGroup(place)), pendingFor: parseDuration(rule.for) };
  const { chart, comparison } = ("alert" in rule && await openCondition(rule.expr, timing)) || {};
  if (chart === undefined) return { stored, rule, place };
  if (chart.offset !== undefined) {
    chart.warnings = ["Samples that arrive late can mislead this rule. Update it in the list of rules."];
  }
  const threshold = writeQuantity(comparison.threshold, chart.unit);
  const typed = { operator: comparison.operator, threshold, summary: summaryOf(comparison, chart.unit) };
  return { stored, rule: { ...rule, expr: chart.expr }, place, chart, typed };
}

class Editor {
  constructor({ files, fresh }, signal) {
    Object.assign(this, { files, fresh, signal, address: location.hash, suggestions: new Suggestions() });
    const explain = (message) => markError(this.definition.editor, message);
    this.preview = new Preview({ suggestions: this.suggestions, explain }, signal);
    const onsubmit = (event) => {
      event.preventDefault();
      this.save();
    };
    const oninput = ({ target }) => {
      this.condition.noteInput(target.name);
      this.keep();
      clearTimeout(this.typing);
      if (target.name === "threshold") this.typing = setTimeout(() => this.showPreview(), typingPause);
      // An expression is mostly invalid while it is typed. The preview reports that when it is complete.
      if (target.name === "expr") this.typing = setTimeout(() => this.compose().catch(() => {}), typingPause);
    };
    signal.addEventListener("abort", () => clearTimeout(this.typing));
    const onkeydown = (event) => {
      if (event.key !== "Enter" || event.target.name !== "threshold") return;
      event.preventDefault(); // it previews, as in the expression
      this.showPreview(true);
    };
    this.form = el("form", { class: "rule-form", onsubmit, oninput, onkeydown, onchange: () => this.commit() });
    const reveal = ({ target }) => target.closest("details")?.toggleAttribute("open", true);
    this.form.addEventListener("invalid", reveal, { capture: true });
  }

  // open fills the form. stored is the rule that saving replaces.
  open(state) {
    const { stored, rule, place, chart, typed } = state;
    const quiet = (label, onclick) => el("button", { type: "button", class: "quiet", onclick }, label);
    this.stored = stored;
    this.condition = new Condition(chart, (name, change) => this.definition.edit(name, change), typed);
    this.definition = definitionFields(rule, {
      suggestions: this.suggestions, onRun: () => this.showPreview(true), below: this.condition.root,
      showsTexts: stored !== undefined && chart === undefined, // which its author has written
    });
    this.place = placeFields(place, this.files);
    this.inherited = el("p", { class: "soft" });
    this.warning = el("p", { class: "alarm", role: "status" });
    this.problem = el("div", { class: "problem", role: "alert" });
    this.button = el("button", { type: "submit" }, "Save");
    this.form.replaceChildren(el("h2", {}, stored ? `Edit ${nameOf(stored.rule)}` : "New rule"),
      state === this.fresh ? "" : el("div", { class: "row apart" }, el("p", { class: "note" }, "Not saved yet."),
        quiet("Discard my changes", () => this.discard())),
      ...this.definition.root, this.place.root,
      el("div", { class: "row wrap rule-actions needs-admin" }, this.button, quiet("Cancel", () => this.leave("")),
        stored && quiet("Delete", () => this.confirmDelete()), this.warning),
      this.problem, this.inherited);
    return this.showPreview(true);
  }

  discard() {
    drafts.delete(this.address);
    this.open(this.fresh);
    this.form.elements.name.focus();
  }

  leave(search) {
    drafts.delete(this.address);
    if (!this.signal.aborted) location.hash = rulesAddress(search);
  }

  // keep saves a draft, and warns of a change that makes the node take the rule for another.
  keep() {
    const { stored } = this;
    const [rule, place] = [this.definition.read(), this.place.read()];
    drafts.set(this.address, { stored, rule, place, chart: this.condition.chart, typed: this.condition.read() });
    const restarts = stored?.rule.alert !== undefined && (!samePlace(stored.place, place) ||
      differences(stored.rule, rule).some((name) => /^(alert$|labels\.)/.test(name)));
    const text = restarts ? "With another name, other labels or another group, its active alerts start over." : "";
    if (this.warning.textContent !== text) this.warning.textContent = text;
  }

  commit() {
    this.keep();
    this.showPreview();
  }

  // compose returns the rule to save, its place, its group if that exists, and what Condition.apply says about it.
  async compose() {
    const place = this.place.read();
    const group = this.files.some(({ name }) => name === place.file) ? await fetchGroup(place) : undefined;
    const schedule = scheduleOf(group ?? place);
    const { expr, ...outcome } = await this.condition.apply(this.definition.read, schedule);
    if (drafts.has(this.address)) this.keep(); // with the fields that the condition has changed
    return { rule: { ...this.definition.read(), expr }, place, group, schedule, ...outcome };
  }

  // showPreview runs the preview if something that it depends on has changed, or if always is set.
  async showPreview(always = false) {
    const rule = this.definition.read();
    const { operator, threshold, over } = this.condition.read();
    const key = JSON.stringify([rule.expr, rule.for, rule.keep_firing_for, rule.labels, this.place.read(), operator,
      threshold, over, formatsPercentage(rule.annotations)]);
    if (key === this.previewed && !always) return;
    this.previewed = key;
    try {
      const composed = await this.compose();
      if (this.previewed === key && !this.signal.aborted) this.startPreview(composed);
    } catch (failure) {
      if (this.previewed === key) this.preview.fail(failure);
    }
  }

  startPreview({ rule, place, group, schedule, unit, scale, lacking, warning }) {
    this.inherited.textContent = group?.labels ? `The group adds the labels ${tags(group.labels)}.` : "";
    return this.preview.show({
      alerting: "alert" in rule, expr: rule.expr, labels: { ...group?.labels, ...rule.labels }, unit, scale, lacking,
      warning, direction: this.condition.read().operator,
      pendingFor: parseDuration(rule.for), keepFiringFor: parseDuration(rule.keep_firing_for),
    }, {
      file: apiFolder + place.file, name: place.group, ...schedule, limit: group?.limit ?? 0,
    });
  }

  // objectOnce throws at the first attempt to save a threshold that the preview objects to. A user who types it and
  // saves would otherwise leave before the preview is there.
  async objectOnce(composed) {
    const { rule: { expr }, threshold, scale } = composed;
    if (!mayBeMistaken(threshold, scale) || [this.objectedTo, this.stored?.rule.expr].includes(expr)) return;
    clearTimeout(this.typing);
    this.previewed = undefined; // so that no preview that is under way replaces this one
    const values = await this.startPreview(composed);
    const objection = objectionTo(threshold, scale, values?.result ?? []);
    if (objection === "") return;
    this.objectedTo = expr;
    throw new Error(`Not saved. ${objection} To keep it, save again.`);
  }

  async save() {
    if (this.button.ariaDisabled) return;
    this.button.ariaDisabled = "true"; // a disabled button would lose the focus
    this.problem.replaceChildren();
    try {
      const composed = await this.compose();
      const { rule, place, lacking } = composed;
      if (lacking !== "") throw new Error(`Not saved. ${lacking}`);
      await this.objectOnce(composed);
      await saveRule(this.stored, place, rule);
      announce(`Saved ${nameOf(rule)}`);
      this.leave(nameOf(rule));
    } catch (failure) {
      this.problem.replaceChildren(el("p", {}, outcomeOf(failure), markError(this.definition.editor, failure.message)));
      if (failure.code === "rule_changed") await this.showConflict().catch((next) => this.problem.append(next.message));
      this.problem.scrollIntoView({ block: "nearest" });
    }
    this.button.ariaDisabled = null;
  }

  // showConflict shows what somebody else has changed, and lets the user choose a version.
  async showConflict() {
    const { rule } = this.stored;
    const current = await fetchAgain(this.stored, this.signal);
    const choice = (label, then) => el("button", { type: "button", class: "quiet", onclick: () => {
      this.stored = current;
      then();
    } }, label);
    const overwrite = () => this.form.requestSubmit();
    if (current === undefined) {
      this.problem.replaceChildren(el("p", {}, "Not saved: somebody has renamed, moved or deleted this rule."),
        choice("Save as a new rule", overwrite));
      return;
    }
    this.fresh = await reopen(current);
    const fields = fieldsOf(current.rule);
    const changes = differences(rule, current.rule).map((name) => `${name}: ${fields.get(name) ?? "(removed)"}`);
    this.problem.replaceChildren(el("p", {}, "Not saved: somebody has changed this rule since you opened it, to"),
      el("pre", {}, changes.join("\n")),
      el("div", { class: "row wrap" }, choice("Load their version", () => this.discard()),
        choice("Replace it with mine", overwrite)));
  }

  confirmDelete() {
    const { stored } = this;
    const onSubmit = async () => {
      await removeRule(stored);
      announce(`Deleted ${nameOf(stored.rule)}`);
      this.leave("");
    };
    const effect = "alert" in stored.rule ? "Its alerts resolve." : "The samples that it has recorded stay.";
    const { close } = dialog({ title: `Delete ${nameOf(stored.rule)}?`, action: "Delete the rule", onSubmit },
      el("pre", {}, el("code", {}, stored.rule.expr)),
      el("p", {}, `${effect} A group or a file is deleted with its last rule.`));
    this.signal.addEventListener("abort", close);
  }
}

// outcomeOf says what is known about a save that failed. A half-finished move has no status, and explains itself.
function outcomeOf({ status }) {
  if (status === undefined) return "";
  return status >= 400 && status < 500 ? "Not saved: " : "The rule may not be saved; it is safe to save again: ";
}
