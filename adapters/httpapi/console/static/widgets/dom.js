// Small helpers to build and change the page.

// el creates an element. Properties that start with "on" are event listeners, null and false are omitted, and true sets
// an attribute without a value. Children are nodes or strings; null and false are omitted.
export function el(tag, properties = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(properties)) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else element.setAttribute(name, value === true ? "" : value);
  }
  const shown = children.flat().filter((c) => c !== null && c !== undefined && c !== false);
  element.append(...shown.map((c) => (typeof c === "string" ? escapeControls(c) : c)));
  return element;
}

// escapeControls writes control characters as \uXXXX, as PromQL and JSON spell them: otherwise they are invisible, or
// reorder the text around them. Tabs and line breaks stay.
export function escapeControls(text) {
  const escape = (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return text.replace(/(?![\t\n\r])[\p{Cc}\p{Bidi_Control}]/gu, escape);
}

// options creates the options of a select from [value, label] pairs, or from strings that are both.
export function options(choices, selected) {
  return choices.map((c) => {
    const [value, label] = Array.isArray(c) ? c : [c, c];
    return el("option", { value, selected: value === selected }, label);
  });
}

// field makes a labelled control.
export function field(label, control) {
  return el("label", { class: "field" }, el("span", {}, label), control);
}

// announce says text to screen readers.
export function announce(text) {
  document.getElementById("live").textContent = text;
}

const partOf = (control) => control.closest("[data-part]")?.dataset.part;

function sameControl(a, b) {
  if (a.tagName !== b.tagName) return false;
  return a.name ? a.name === b.name : a.textContent === b.textContent && partOf(a) === partOf(b);
}

// keepFocus changes what is in root. If that replaces the control with the focus, the new one gets it.
export function keepFocus(root, change) {
  const before = root.contains(document.activeElement) ? document.activeElement : null;
  change();
  if (before === null || before.isConnected) return;
  const controls = [...root.querySelectorAll("a, button, input, select, textarea")];
  const after = controls.find((control) => sameControl(control, before));
  after?.focus();
  if (typeof before.selectionStart === "number") after?.setSelectionRange(before.selectionStart, before.selectionEnd);
}

// copyButton copies what text() returns, and says so.
export function copyButton(text, label = "Copy") {
  const button = el("button", { type: "button", class: "quiet", onclick: copy }, label);
  async function copy() {
    const copied = await navigator.clipboard?.writeText(text()).then(() => true, () => false);
    button.textContent = copied || copyBySelection(text(), button) ? "Copied" : "The browser forbids copying";
    setTimeout(() => { button.textContent = label; }, 1500);
  }
  return button;
}

// copyBySelection also works without TLS, where browsers have no navigator.clipboard. Its field is beside the button,
// because nothing outside a modal dialog can be selected.
function copyBySelection(text, button) {
  const source = el("textarea", { class: "unseen", readonly: true });
  source.value = text;
  button.after(source);
  source.focus({ preventScroll: true });
  source.select();
  const copied = document.execCommand("copy");
  source.remove();
  button.focus();
  return copied;
}

// dialog opens a modal form with children, and a submit button labelled action. onSubmit(signal) may be async: what it
// returns (a string, a node or a list of them) or throws is shown, and undefined closes the dialog. signal ends when
// the dialog closes. The result is { element, close(), fail(error) }.
export function dialog({ title, action, onSubmit }, ...children) {
  const closed = new AbortController();
  const note = el("p", { class: "note", role: "status" });
  const button = el("button", { type: "submit" }, action);
  const say = (kind, content) => {
    note.className = kind;
    note.replaceChildren(...[content].flat());
    note.scrollIntoView({ block: "nearest" });
  };
  const fail = (failure) => say("problem", failure.message);
  const close = () => element.close();
  const submit = async (event) => {
    event.preventDefault();
    if (onSubmit === undefined || button.ariaDisabled) return;
    button.ariaDisabled = "true"; // a disabled button would lose the focus
    say("note", "…");
    try {
      const result = await onSubmit(closed.signal);
      if (result === undefined) close();
      else say("note", result);
    } catch (failure) {
      fail(failure);
    }
    button.ariaDisabled = null;
  };
  const element = el("dialog", { "aria-label": title, onclose: () => closed.abort() },
    el("form", { onsubmit: submit }, el("h2", {}, title), ...children,
      el("div", { class: "row end" },
        el("button", { type: "button", class: "quiet", onclick: close }, "Close"), onSubmit && button),
      note));
  closed.signal.addEventListener("abort", () => element.remove());
  document.body.append(element);
  element.showModal();
  return { element, close, fail };
}

// facts shows [label, figure] pairs side by side.
export function facts(pairs) {
  return el("dl", { class: "facts" }, pairs.map(([dt, dd]) => el("div", {}, el("dt", {}, dt), el("dd", {}, dd))));
}

// snippet shows a command or a configuration with a button that copies it.
export function snippet(text) {
  return el("div", { class: "row snippet" }, el("pre", {}, el("code", {}, text)), copyButton(() => text));
}

// update gives parent new children unless they equal the present ones, so that selection, tooltips and focus stay.
export function update(parent, ...children) {
  const next = el("div", {}, ...children).childNodes;
  const present = parent.childNodes;
  if (next.length === present.length && [...next].every((node, i) => node.isEqualNode(present[i]))) return;
  keepFocus(parent, () => parent.replaceChildren(...next));
}

// every calls task now and then again, seconds after it ended, while the page is visible, and at once when it becomes
// visible again. It ends with signal.
export function every(seconds, signal, task) {
  let timer;
  let missed = false;
  const run = async () => {
    missed = document.hidden;
    if (missed) return;
    try {
      await task();
    } finally { // one failure must not freeze a page that looks current
      if (!signal.aborted) timer = setTimeout(run, seconds * 1000);
    }
  };
  document.addEventListener("visibilitychange", () => missed && run(), { signal });
  signal.addEventListener("abort", () => clearTimeout(timer));
  return run();
}
