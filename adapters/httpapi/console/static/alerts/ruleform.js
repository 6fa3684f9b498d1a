// The fields of the rule editor. A rule is as a rule file has it: { alert or record, expr, for, labels, … }.

import { durationPattern } from "../promql/ruleexpr.js";
import { el, field, options } from "../widgets/dom.js";
import { promqlEditor } from "../widgets/editor.js";

const durationField = { pattern: durationPattern, title: "A duration such as 30s, 5m or 1h30m" };

const originals = new WeakMap(); // by control: the string that it was given, and what it made of it

function fill(control, text = "") {
  control.value = text;
  originals.set(control, { text, shown: control.value });
  return control;
}

// valueOf returns the original string of an untouched control: controls change line breaks, and edits are trimmed.
function valueOf(control) {
  const { text, shown } = originals.get(control);
  return control.value === shown ? text : control.value.trim();
}

const input = (name, text, more = {}) => fill(el("input", { name, autocomplete: "off", ...more }), text);
const area = (name, text, more = {}) => fill(el("textarea", { name, rows: 1, ...more }), text);
const datalist = (id, choices) => el("datalist", { id }, options(choices));

// definitionFields returns { root, editor, read(), edit() }. read returns the rule; onRun is called when its expression
// is ready. below is shown under the expression. The annotations are folded unless showsTexts is set.
export function definitionFields(rule, { suggestions, onRun, below, showsTexts }) {
  const kind = el("select", { name: "kind", onchange: () => adapt() },
    options([["alert", "Alerting rule"], ["record", "Recording rule"]], "record" in rule ? "record" : "alert"));
  const name = input("name", rule.alert ?? rule.record, { required: true });
  const editor = promqlEditor({ name: "expr", suggestions, onRun });
  const expr = fill(editor.querySelector("textarea"), rule.expr);
  const pendingFor = input("for", rule.for, { ...durationField, placeholder: "fire at once" });
  const keepFiringFor = input("keep_firing_for", rule.keep_firing_for,
    { ...durationField, placeholder: "resolve at once" });
  const severity = input("severity", rule.labels?.severity, { list: "severities" });
  const labels = pairFields("label", rule.labels, { severity });
  const known = {
    summary: area("summary", rule.annotations?.summary, { placeholder: "{{ $labels.instance }} is overloaded" }),
    description: area("description", rule.annotations?.description, { placeholder: "The load is {{ $value }}." }),
    runbook_url: input("runbook_url", rule.annotations?.runbook_url, { inputmode: "url" }),
  };
  const annotations = pairFields("annotation", rule.annotations, known);
  const timing = el("fieldset", { class: "columns" }, field("Pending for", pendingFor),
    field("Keep firing for", keepFiringFor));
  const severityField = field("Severity", severity);
  const texts = el("fieldset", {}, el("details", { open: showsTexts }, el("summary", {}, "Annotations"),
    el("fieldset", {}, field("Summary", known.summary), field("Description", known.description),
      field("Runbook URL", known.runbook_url), annotations.root)));

  function adapt() {
    const recording = kind.value === "record";
    name.placeholder = recording ? "job:requests:rate5m" : "HighLoad";
    for (const part of [timing, texts]) Object.assign(part, { hidden: recording, disabled: recording });
    severityField.hidden = recording && severity.value === "";
  }
  function read() {
    const common = { [kind.value]: valueOf(name), expr: valueOf(expr), labels: labels.read() };
    if (kind.value === "record") return common;
    return { ...common, for: valueOf(pendingFor), keep_firing_for: valueOf(keepFiringFor),
      annotations: annotations.read() };
  }
  // edit replaces the text of the expression or an annotation with what change makes of it.
  function edit(key, change) {
    const control = key === "expr" ? expr : known[key];
    const text = change(valueOf(control));
    if (text !== valueOf(control)) fill(control, text).dispatchEvent(new Event("change"));
  }
  expr.required = true;
  expr.dispatchEvent(new Event("change")); // repaints the editor
  adapt();
  const root = [el("div", { class: "columns" }, field("Name", name), field("Type", kind)), field("Expression", editor),
    below, timing,
    el("fieldset", {}, el("legend", {}, "Labels"), severityField,
      datalist("severities", ["critical", "warning", "info"]), labels.root), texts];
  return { root, editor, read, edit };
}

// pairFields edits the labels or annotations in values: those named in known with these controls, and the others in
// rows of a name and a value.
function pairFields(noun, values = {}, known) {
  const rows = el("div", { class: "pairs" });
  const button = el("button", { type: "button", class: "quiet", onclick: () => add().firstChild.focus() },
    `Add ${noun}`);
  function add([name, value] = []) {
    const remove = () => {
      row.remove();
      button.focus();
      button.dispatchEvent(new Event("change", { bubbles: true }));
    };
    const row = el("div", { class: "row" },
      input(`${noun}-name`, name, { required: true, placeholder: "name", "aria-label": `Name of the ${noun}` }),
      area(`${noun}-value`, value, { placeholder: "value", "aria-label": `Value of the ${noun}` }),
      el("button", { type: "button", class: "icon", "aria-label": `Remove the ${noun}`, onclick: remove }, "×"));
    rows.append(row);
    return row;
  }
  // read also marks a repeated name as invalid, since it would replace the earlier value.
  function read() {
    const isSet = ([name, value]) => value !== "" || values[name] === ""; // an empty label overrides the group's
    const pairs = new Map(Object.entries(known).map(([name, control]) => [name, valueOf(control)]).filter(isSet));
    for (const { children: [name, value] } of rows.children) {
      name.setCustomValidity(pairs.has(valueOf(name)) ? `This ${noun} is already set.` : "");
      pairs.set(valueOf(name), valueOf(value));
    }
    return Object.fromEntries(pairs);
  }
  Object.entries(values).filter(([name]) => !Object.hasOwn(known, name)).forEach((pair) => add(pair));
  return { root: [rows, button], read };
}

// placeFields returns { root, read() }. read returns { file, group, interval }. files is the list of GET /rules.
export function placeFields(place, files) {
  const file = input("file", place.file, { required: true, list: "rule-files" });
  const group = input("group", place.group, { required: true, list: "rule-groups" });
  const interval = input("interval", place.interval, { ...durationField, placeholder: "1m" });
  const intervalField = field("Interval of the new group", interval);
  const groups = datalist("rule-groups", []);
  function adapt() {
    const names = files.find(({ name }) => name === valueOf(file))?.groups.map(({ name }) => name) ?? [];
    if (document.activeElement !== group) groups.replaceChildren(...options(names));
    interval.disabled = names.includes(valueOf(group));
    intervalField.hidden = interval.disabled;
  }
  adapt();
  const root = el("details", { oninput: adapt }, el("summary", {}, "Location"),
    el("div", { class: "columns" }, field("File", file), field("Group", group), intervalField),
    datalist("rule-files", files.map(({ name }) => name)), groups);
  const read = () => ({
    file: valueOf(file), group: valueOf(group), interval: interval.disabled ? "" : valueOf(interval),
  });
  return { root, read };
}
