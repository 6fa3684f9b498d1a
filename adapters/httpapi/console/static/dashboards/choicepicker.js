// @ts-check
// The controls of an imported variable, which has a list of choices.

import { el, options } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { all } from "./choices.js";

const none = "$__none";

/**
 * choicePicker has a select for each picked value, and one to add another.
 * @param {Variable} variable
 * @param {import("./choices.js").Offer} offer
 * @param {(values: string[]) => void} onChoose
 */
export function choicePicker(variable, { choices, picked, warning, failure }, onChoose) {
  const { name, title = name, kind, multiple } = variable;
  const offered = [...(variable.has_all ? [[all, "All"]] : []), ...choices.map(({ value, text }) => [value, text])];
  const absent = picked.filter((value) => !offered.some(([other]) => other === value));

  /** @param {number} i */
  const properties = (i) => ({
    name: i === 0 ? `var-${name}` : `var-${name}-${i + 1}`,
    "aria-label": i === 0 ? title : `${title}, value ${i + 1}`,
    onchange: (/** @type {{ target: HTMLSelectElement }} */ { target: { value } }) =>
      onChoose([...picked.slice(0, i), value, ...picked.slice(i + 1)].filter((one) => one !== none)),
  });
  const listed = [...offered, ...absent.map((value) => [value, value || "None"])];
  if (picked.length > 1) listed.unshift([none, "Remove this value"]);
  const controls = picked.map((value, i) =>
    (kind === "text" ? el("input", { ...properties(i), value }) : el("select", properties(i), options(listed, value))));
  const others = offered.filter(([value]) => value !== all && !picked.includes(value));
  if (multiple && picked[0] !== all && others.length > 0) {
    controls.push(el("select", { ...properties(picked.length), class: "more" }, options([[none, "+"], ...others])));
  }
  const isQuery = kind !== "list" && kind !== "text";
  const missing = isQuery && absent.some(Boolean) && `No series has ${absent.join(" or ")} in this time range.`;
  const problem = failure ? reasonOf(failure) : warning ?? missing;
  return el("div", { class: "variable", role: "group", "aria-label": `Variable ${title}` },
    el("span", { class: "soft", "aria-hidden": "true" }, title), controls,
    problem && el("span", { class: "problem", role: "status" }, problem));
}
