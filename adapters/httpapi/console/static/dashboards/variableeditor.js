// The dialog that adds, changes and removes the variables of a dashboard.

import { range } from "../query/query.js";
import { el, field } from "../widgets/dom.js";
import { boardDialog } from "./boarddialog.js";
import { labelValues } from "./choices.js";

const variablesMax = 100;

// editVariables opens the dialog. save(edit) stores a change of the dashboard.
export function editVariables(board, save) {
  let base = JSON.stringify(board.dashboard.variables);
  const list = el("div", { class: "view" });
  const add = el("button", { type: "button", class: "quiet", onclick: () => append().focus() }, "Add a variable");

  const originals = new Map(); // by row; an imported variable has more than these fields

  // append adds the fields of a variable, and returns the first.
  function append(variable = {}) {
    const { name, label, match, kind = "label_values", values = [] } = variable;
    const first = el("input", {
      name: "name", value: name, required: true, maxlength: 64, placeholder: "host",
      pattern: "[A-Za-z]\\w*", title: "A letter followed by letters, digits or _",
    });
    const remove = () => {
      row.remove();
      add.hidden = false;
      add.focus();
    };
    const source = ["list", "text"].includes(kind) ?
      field("Values, one per line", el("textarea", { name: "values" }, values.join("\n"))) :
      field({ query_result: "Query", series: "Series selector" }[kind] ?? "Series selector, optional",
        el("input", { name: "match", value: match, placeholder: `up{job="node"}` }));
    const row = el("div", { class: "fields", role: "group", "aria-label": "Variable" },
      field("Name", first),
      kind === "label_values" &&
        field("Label", el("input", { name: "label", value: label, required: true, placeholder: "instance" })),
      el("div", { class: "grow" }, source),
      el("button", { type: "button", class: "quiet", onclick: remove }, "Remove"));
    originals.set(row, variable);
    list.append(row);
    add.hidden = list.children.length >= variablesMax;
    return first;
  }

  const onSubmit = async (signal) => {
    const variables = [...list.children].map((row) => edited(originals.get(row), row));
    await check(variables, board, signal);
    await save(({ variables: stored = [] }) => {
      if (JSON.stringify(stored) === base) return { variables };
      base = JSON.stringify(stored);
      const theirs = stored.map(({ name }) => `$${name}`).join(", ") || "none";
      throw new Error(`Somebody else changed the variables (now: ${theirs}). Save again to replace theirs.`);
    });
  };
  board.dashboard.variables.forEach((variable) => append(variable));
  boardDialog("Variables", onSubmit,
    el("p", {}, "A variable offers the values of a label. Use it in titles, in filters, and in PromQL as ",
      el("code", {}, `instance=~"$host"`), ". In SQL, write ", el("code", {}, "$filter(instance, $host)"),
      ". A selector narrows the values on offer, and may use the variables above it. ",
      !board.dashboard.imported && "It does not narrow queries: “All” matches any value."),
    list, el("div", {}, add));
}

// edited returns a variable with the fields of its row. A value that stays keeps the text that it is displayed as.
function edited(original, row) {
  const variable = { ...original };
  for (const { name, value } of row.querySelectorAll("input")) variable[name] = value.trim();
  variable.values = row.querySelector("textarea")?.value.trim().split("\n");
  variable.texts &&= variable.values.map((value) => original.texts[original.values.indexOf(value)] ?? value);
  return variable;
}

// check throws if the node rejects the label or the selector of a variable.
async function check(variables, board, signal) {
  const earlier = new Map();
  for (const variable of variables) {
    try {
      if (variable.label) await labelValues(variable, earlier, range(board.time), signal);
    } catch (failure) {
      if (failure.status === 400) throw new Error(`$${variable.name}: ${failure.message}`);
    }
    earlier.set(variable.name, board.chosen.get(variable.name) ?? []);
  }
}
