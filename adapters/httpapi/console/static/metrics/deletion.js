// The dialog that deletes series. It shows the result of a dry run before it asks.

import { curl, request, url } from "../base/api.js";
import { counted } from "../base/format.js";
import { dialog, el, field, snippet } from "../widgets/dom.js";
import { relabelConfig, selectors } from "./selection.js";

const path = "/api/v1/admin/tsdb/delete_series";

// confirmDeletion opens the dialog for a selection (see selection.js), until signal ends. After each attempt to delete,
// it calls report with elements that describe the outcome, even if the dialog has been closed meanwhile.
export async function confirmDeletion(selection, signal, report) {
  if (selection.label === "__name__") { // The native API stores such a tag, which PromQL takes for the metric's name.
    report(el("p", { class: "problem" }, "PromQL cannot select this label. Use DELETE /metrics/NAME?tag.…"));
    return;
  }
  const [selector, ...rest] = selectors(selection);
  const preview = el("div", { class: "view", role: "status" },
    summary(selector, "Counting the series and samples…", "…"));
  const name = el("input", { name: "confirmation", autocomplete: "off", autocapitalize: "off", spellcheck: "false" });
  const confirmation = field(`This cannot be undone. To confirm, type ${selection.metric}`, name);
  let previewed = 0; // Unlike the response to the deletion, it includes native histograms.
  const onSubmit = async () => {
    if (name.value !== selection.metric) throw new Error("Nothing was deleted: type the name of the metric first.");
    let deleted, warning;
    try {
      const { headers } = await request(url(path, [["match[]", selector]]), { method: "POST", raw: true });
      deleted = headers.get("X-RaftMetrics-Deleted");
      warning = headers.get("X-RaftMetrics-Warning");
    } catch (failure) {
      const message = `The deletion failed: ${failure.message.replace(/\.?$/, ".")} ${adviceFor(failure)}`;
      const problem = el("p", { class: "problem" }, message);
      if (signal.aborted) dialog({ title: titleOf(selection) }, problem); // The page has been left meanwhile.
      else report(problem);
      throw new Error(message);
    }
    close();
    const what = deleted === null || Number(deleted) < previewed ? "all samples" : counted(Number(deleted), "sample");
    report(el("p", {}, `Deleted ${what} of `, el("code", {}, selector), "."),
      ...(warning ? [el("p", { class: "problem" }, `Warning: ${warning}.`)] : []),
      stopping(selection));
  };
  const { element, close, fail } = dialog({ title: titleOf(selection), action: "Delete", onSubmit },
    preview, stopping(selection),
    el("details", {}, el("summary", {}, "The same with curl"),
      snippet(curl(path, { method: "POST", body: `match[]=${selector.replace(/[%&+;]/g, encodeURIComponent)}` }))),
    confirmation);
  element.classList.add("deletion");
  const button = element.querySelector("[type=submit]");
  name.disabled = button.disabled = true;
  const closed = new AbortController();
  element.addEventListener("close", () => closed.abort());
  signal.addEventListener("abort", close, { signal: closed.signal });
  try {
    const matches = [selector, ...rest].map((one) => ["match[]", one]);
    const dryRun = url(path, [["dry_run", "true"], ...matches]);
    const { data } = await request(dryRun, { method: "POST", signal: closed.signal });
    const [goes, stays] = data.selectors;
    previewed = goes.samples;
    preview.replaceChildren(summary(goes.selector, ...amounts(goes, stays)));
    if (goes.exact && goes.series === 0) return;
    name.disabled = button.disabled = false;
    name.focus();
  } catch (failure) {
    preview.replaceChildren(summary(selector, "Unknown", "Unknown"));
    fail(new Error(`The dry run failed, and nothing was deleted: ${failure.message}`));
  }
}

function titleOf({ metric, label, value }) {
  if (label === null) return `Delete the metric ${metric}`;
  return `Delete the series of ${metric} with ${value === null ? "the label" : "one value of"} ${label}`;
}

// amounts describes the dry runs for the selected series and, if there can be any, for the metric's others.
function amounts(goes, stays) {
  const amount = ({ series, samples, exact }) => {
    if (series === 0) return exact ? "No series" : "An unknown number (counting took too long)";
    return `${counted(series, "series", exact)} with ${counted(samples, "sample", exact)}`;
  };
  const whole = stays === undefined || (stays.exact && stays.series === 0);
  const staying = whole ? el("strong", {}, "Nothing of this metric") : `${amount(stays)} of this metric`;
  return [el("strong", {}, amount(goes)), staying];
}

function summary(selector, going, staying) {
  const rows = [
    ["Selector", el("code", {}, selector)],
    ["Time range", "All time, including ended series and the archive"],
    ["Will be deleted", going],
    ["Will stay", staying],
  ];
  return el("dl", {}, rows.flatMap(([term, text]) => [el("dt", {}, term), el("dd", {}, text)]));
}

// adviceFor says what a failed request leaves behind. Each shard deletes on its own, and the archive after them.
function adviceFor({ status }) {
  if (status === 401 || status === 403) return "Nothing was deleted. Deleting needs a token with the scope admin.";
  return "Some of the series may be gone already. It is safe to repeat the deletion.";
}

function stopping(selection) {
  return el("details", {}, el("summary", {}, "Stop new samples, or the series come back"),
    el("div", { class: "view" },
      el("p", {}, "Add this to the scrape job. For remote write, put the rule under write_relabel_configs instead."),
      snippet(relabelConfig(selection))));
}
