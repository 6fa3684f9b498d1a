// @ts-check
// The notice above every page that says which node is down, and what still works.

import { readsSomeSeries, request } from "./base/api.js";
import { el, update } from "./widgets/dom.js";
import { isDown } from "./widgets/status.js";
import { problemList } from "./cluster/cluster.js";

/**
 * @typedef {{ node_id: string, role: string, status: string, message: string, problems?: { code: string }[] }} Health
 * @typedef {{ code: string, message: string }} Failure
 */

const unavailableText = "Your data is unavailable right now. This page keeps trying."; // for a token with a selector
const membersMaxAge = 300_000; // milliseconds

/** @type {{ id: string, address: string }[]} the other nodes, which cannot be listed once this one is down */
let others = [];
let self = "";
let dueAt = 0;

/** @param {Health} health */
async function rememberOthers({ node_id: id, role }) {
  if (role === "embedded" || readsSomeSeries() || performance.now() < dueAt) return;
  dueAt = performance.now() + membersMaxAge;
  /** @type {{ nodes: typeof others }} */
  const { nodes } = await request("/cluster", { deadline: 10 }).catch(() => ({ nodes: others }));
  self = id;
  others = nodes.filter((node) => node.id !== id);
}

/**
 * @param {HTMLElement} root
 * @param {{ value?: Health, failure?: Failure }} health
 */
export function showOutage(root, { value, failure }) {
  if (value !== undefined) rememberOthers(value);
  root.classList.toggle("down", isDown());
  if (readsSomeSeries()) update(root, isDown() && notice(unavailableText));
  else if (failure !== undefined) update(root, isDown() && failureNotice(failure));
  else if (value?.status === "starting") update(root, notice(`This node is starting: ${value.message}`));
  else update(root, problemList(value?.problems?.filter(({ code }) => code === "nodes_silent")));
}

/** @type {(text: string, links?: Element[]) => Element} */
const notice = (text, links) => el("p", { class: "alarm row wrap" }, el("strong", {}, text), links);

/** @param {Failure} failure */
function failureNotice({ code, message }) {
  if (others.length === 0 || !["unreachable", "timeout"].includes(code)) return notice(message);
  return notice(`${self}, which serves this page, does not respond. Try another node:`,
    others.map(({ id, address }) => el("a", { href: `//${address}/ui/${location.hash}` }, id)));
}
