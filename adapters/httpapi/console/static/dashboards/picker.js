// The field that chooses the values of a dashboard's variable.

import { counted } from "../base/format.js";
import { range } from "../query/query.js";
import { complete } from "../widgets/complete.js";
import { el } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { canRefresh } from "../widgets/times.js";
import { labelValues } from "./choices.js";

// picker has a text field with completion for each chosen value, which stays fast with thousands of values. earlier are
// the variables that its selector may use, time is the dashboard's range, and onChoose(values) navigates.
export function picker(variable, { values: chosen, earlier, time, signal, onChoose }) {
  const { name } = variable;
  const note = el("span", { class: "soft", role: "status" });
  let known = [];
  const load = async () => {
    try {
      const { values, warnings } = await labelValues(variable, earlier, range(time), signal);
      known = values;
      note.className = "soft";
      note.textContent = warnings[0] ?? summary(values, chosen);
    } catch (failure) {
      note.className = "problem";
      note.replaceChildren(signal.aborted ? "" : reasonOf(failure));
    }
    return known.map((text) => ({ text }));
  };
  let choices = load();

  const choose = (i, text) => {
    const typed = text.trim();
    const similar = typed === "" ? [] : known.filter((value) => value.includes(typed));
    const value = known.includes(text) ? text : similar.length === 1 ? similar[0] : typed;
    onChoose(chosen.toSpliced(i, 1, value).filter(Boolean));
  };
  const input = (i) => complete(el("input", {
    name: i === 0 ? `var-${name}` : `var-${name}-${i + 1}`,
    value: chosen[i],
    placeholder: i === 0 ? "All" : "another value",
    "aria-label": i === 0 ? name : `${name}, value ${i + 1}`,
    onclick: ({ target }) => target.select(), // typing or choosing replaces the whole value
    onfocus: () => {
      if (canRefresh(time) || known.length === 0) choices = load(); // series may have appeared, or the request failed
    },
    onchange: ({ target }) => choose(i, target.value),
  }), async () => ({ start: 0, choices: await choices }));

  const button = (text, label, onclick) =>
    el("button", { type: "button", class: "quiet", "aria-label": label, title: label, onclick }, text);
  const more = button("+", `Add a value of ${name}`, () => {
    const added = input(chosen.length);
    more.replaceWith(added);
    added.querySelector("input").focus();
  });
  const all = button("All", `All values of ${name}`, () => {
    root.querySelector("input").focus(); // this button is about to disappear
    onChoose([]);
  });
  const root = el("div", { class: "variable", role: "group", "aria-label": `Variable ${name}` },
    el("span", { class: "soft", "aria-hidden": "true" }, name),
    Array.from({ length: Math.max(1, chosen.length) }, (_, i) => input(i)), chosen.length > 0 && [more, all], note);
  return root;
}

function summary(values, chosen) {
  const absent = chosen.filter((value) => !values.includes(value));
  if (absent.length > 0) return `No series has ${absent.join(" or ")} in this time range.`;
  return counted(values.length, "value");
}
