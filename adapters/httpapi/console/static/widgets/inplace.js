// Updates of a part of the page in place, so that polling keeps the focus, open sections and selected text.

import { el } from "./dom.js";

// patch makes the children of parent look like children. An element is reused if it has the same tag and data-key, in
// order. It keeps its event listeners, which therefore must depend on nothing but its own key and those above it.
export function patch(parent, ...children) {
  patchChildren(parent, el("div", {}, ...children));
}

const identityOf = (node) => `${node.nodeName} ${node.dataset?.key ?? ""}`;

function patchChildren(present, next) {
  const candidates = Map.groupBy(present.childNodes, identityOf);
  arrange(present, [...next.childNodes].map((node) => {
    const reused = candidates.get(identityOf(node))?.shift();
    if (reused !== undefined && !reused.isEqualNode(node)) patchNode(reused, node);
    return reused ?? node;
  }));
}

function patchNode(present, next) {
  if (present.nodeType === Node.TEXT_NODE) {
    present.data = next.data;
    return;
  }
  for (const name of new Set([...present.getAttributeNames(), ...next.getAttributeNames()])) {
    const value = next.getAttribute(name);
    if (name === "open" || value === present.getAttribute(name)) continue; // the user opens and closes
    if (value === null) present.removeAttribute(name);
    else present.setAttribute(name, value);
  }
  patchChildren(present, next);
}

// arrange makes nodes the children of parent. Moving a node loses its focus and selection, so the others move around
// the one that has them.
export function arrange(parent, nodes) {
  const wanted = new Set(nodes);
  for (const node of [...parent.childNodes]) {
    if (!wanted.has(node)) node.remove();
  }
  const selection = getSelection();
  const inUse = (node) => node.contains(document.activeElement) || node.contains(selection.anchorNode);
  let cursor = parent.firstChild;
  let kept = false;
  for (const node of nodes) {
    if (node === cursor) {
      cursor = node.nextSibling;
    } else if (!kept && node.parentNode === parent && inUse(node)) {
      kept = true;
      cursor = node.nextSibling;
    } else {
      parent.insertBefore(node, cursor);
    }
  }
}
