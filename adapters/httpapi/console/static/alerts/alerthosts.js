// @ts-check
// The button that installs the alerts for hosts, as `raftmetrics rules add-host-alerts` does, and what they watch.

import { request } from "../base/api.js";
import { counted } from "../base/format.js";
import { dialog, el } from "../widgets/dom.js";
import { rulesAddress } from "../widgets/rulelinks.js";
import { fetchHostStates } from "../dashboards/hosttable.js";
import { apiFolder } from "./rulestore.js";

const file = "host-alerts";
const path = `/rules/${file}`;

/** hostAlertsFile is the name of their file in /api/v1/rules. */
export const hostAlertsFile = apiFolder + file;

/**
 * countWatchedHosts returns undefined unless the groups include the host alerts, and NaN if its query fails.
 * @param {{ file: string }[] | undefined} groups
 * @param {AbortSignal} signal
 */
export async function countWatchedHosts(groups, signal) {
  if (!groups?.some((group) => group.file === hostAlertsFile)) return undefined;
  return fetchHostStates({ signal, deadline: 3 }).then(({ length }) => length, () => NaN);
}

/**
 * watchesNoHost reports whether the host alerts are installed, and not known to watch a host.
 * @param {number | undefined} hosts
 */
export const watchesNoHost = (hosts) => hosts !== undefined && !(hosts > 0);

/** @param {number | undefined} hosts */
export function watchedHostsNotice(hosts) {
  if (hosts === undefined) return false;
  if (hosts > 0) return el("p", { class: "note" }, `Host alerts watch ${counted(hosts, "host")} with node_exporter.`);
  return el("p", { class: "alarm" }, hosts === 0 ? "Host alerts watch no host: they need node_exporter's metrics." :
    "The hosts that the host alerts watch could not be counted.");
}

/** @param {string} kind the class of the button */
export function hostAlertsButton(kind = "") {
  return el("button", { type: "button", class: `${kind} needs-admin`, title: "They need node_exporter", onclick },
    "Add host alerts");
}

/** @param {Event} event */
async function onclick(event) {
  const button = /** @type {HTMLElement} */ (event.currentTarget);
  if (button.ariaDisabled) return;
  button.ariaDisabled = "true"; // a disabled button would lose the focus
  try {
    const [{ text: rules }, stored] = await Promise.all([request("/ui/hostalerts.yml", { raw: true }), fetchStored()]);
    if (stored === null) await install(rules);
    else if (stored === rules) tell("The host alerts are already there", `They are in the rule file ${file}.`);
    else offerReplacement(rules);
  } catch (failure) {
    tell("Adding the host alerts failed", /** @type {Error} */ (failure).message);
  }
  button.ariaDisabled = null;
}

/** @returns {Promise<string | null>} the cluster's file, if it has one */
async function fetchStored() {
  /** @type {{ files: { name: string }[] }} */
  const { files } = await request("/rules");
  return files.some(({ name }) => name === file) ? (await request(path, { raw: true })).text : null;
}

/** @param {string} rules */
async function install(rules) {
  await request(path, { method: "PUT", body: rules });
  document.dispatchEvent(new Event("status-changed"));
  location.assign(rulesAddress(file));
}

/** @param {string} rules */
function offerReplacement(rules) {
  dialog({ title: "Replace your host alerts?", action: "Replace", onSubmit: () => install(rules) },
    el("p", {}, `The rule file ${file} was edited, or is from another version. Replacing it discards all changes.`));
}

/**
 * @param {string} title
 * @param {string} text
 */
function tell(title, text) {
  dialog({ title, action: undefined, onSubmit: undefined }, el("p", {}, text));
}
