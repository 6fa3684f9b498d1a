// @ts-check
// The dialogs for a dashboard's markers and for its sharing.

import { request, url } from "../base/api.js";
import { count } from "../base/format.js";
import { fillPromQL, namesIn } from "../query/variables.js";
import { dialog, el, field } from "../widgets/dom.js";

/**
 * @typedef {{ markers?: string, shared_with?: string[] }} Settings
 * @typedef {(edit: (latest: Settings) => Settings) => Promise<void>} Save stores a change of the dashboard
 */

const dailyMarkersMax = 2000; // more are hardly events that somebody wants to see

/**
 * @param {{ dashboard: Settings, chosen: Chosen }} board
 * @param {Save} save
 */
export function editMarkers({ dashboard, chosen }, save) {
  const input = el("input", {
    name: "markers", value: dashboard.markers, maxlength: 2000, placeholder: "deploy", spellcheck: "false",
  });
  const onSubmit = async (/** @type {AbortSignal} */ signal) => {
    const markers = input.value.trim();
    if (markers !== "") await checkSelector(markers, chosen, signal);
    await save(() => ({ markers }));
  };
  dialog({ title: "Markers", action: "Save", onSubmit },
    el("p", {}, "Each sample of this selector is a vertical line on the charts. It may use variables, as in ",
      el("code", {}, 'deploy{service="$service"}'), ". Leave it empty for no markers."),
    field("Series selector", input),
    el("p", { class: "soft" }, "To mark a deploy, let your pipeline run ",
      el("code", {}, "raftmetrics write deploy=1 service=api version=1.2.3"), "."));
}

/**
 * checkSelector throws for what is no selector, and for a scraped metric, which would cover the charts with lines.
 * @param {string} selector
 * @param {Chosen} chosen
 * @param {AbortSignal} signal
 */
async function checkSelector(selector, chosen, signal) {
  const unknown = namesIn(selector).find((/** @type {string} */ name) => !chosen.has(name));
  if (unknown !== undefined) throw new Error(`This dashboard has no variable $${unknown}.`);
  const query = `sum(count_over_time(${fillPromQL(selector, chosen)}\n[1d]))`;
  const { data } = await request(url("/api/v1/query", [["query", query]]), { signal }).catch((failure) => {
    throw failure.status === 400 ? new Error('This is not a series selector, such as deploy{service="api"}.') : failure;
  });
  const samples = Number(data.result[0]?.value[1]);
  if (samples > dailyMarkersMax) {
    throw new Error(`This selector has ${count(samples)} samples in the last day. Choose one of rarer events.`);
  }
}

/**
 * editSharing saves the names that were added and removed, so that it undoes no colleague's change.
 * @param {{ dashboard: Settings }} board
 * @param {Save} save
 */
export function editSharing({ dashboard }, save) {
  const before = dashboard.shared_with ?? [];
  const input = el("textarea", { name: "tokens", rows: 5, spellcheck: "false" });
  input.value = before.join("\n");
  const onSubmit = async (/** @type {AbortSignal} */ signal) => {
    /** @type {string[]} */
    const names = input.value.split(/\s+/).filter(Boolean);
    const added = names.filter((name) => !before.includes(name));
    const stays = (/** @type {string} */ name) => names.includes(name) || !before.includes(name);
    /** @type {{ tokens: { name: string }[] }} */
    const { tokens } = await request("/tokens", { signal });
    const unknown = added.filter((name) => tokens.every((token) => token.name !== name));
    // A token that was pasted in place of its name would be stored for all readers to see.
    if (unknown.length > 0) throw new Error(`This node's token file has no token named ${unknown.join(" or ")}.`);
    await save(({ shared_with: stored = [] }) => ({ shared_with: [...new Set([...stored.filter(stays), ...added])] }));
  };
  dialog({ title: "Share the dashboard", action: "Save", onSubmit },
    el("p", {}, "Tokens that may read all series see every dashboard. A token with a selector sees only those that " +
      "name it here: read-only, and with its own series."),
    field("Names of tokens, one per line", input),
    el("p", { class: "alarm" }, "They can read its titles and queries, so name no customer in those."));
}
