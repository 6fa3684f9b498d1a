// The counts on the tabs, and the header's badge that sums them up.

import { lacksAlerts, readsSomeSeries } from "./base/api.js";
import { isForbidden, isTrial, stateOf, status } from "./widgets/status.js";

const unknown = { kind: "poor", count: "?" };
const format = (count) => count.toLocaleString("en");

// A finding is { kind, count, text }: the colour and the count of a tab, and the badge's words. null is nothing to
// report. A count that may be too low has a plus, and is never 0.
function counted(count, gap, what, noun) {
  if (count === 0) return gap ? { ...unknown, text: `${noun} unknown` } : null;
  const shown = format(count) + (gap ? "+" : "");
  return { kind: "bad", count: shown, text: `${shown} ${what}` };
}

const findings = {
  health(report) { // first, because it explains why the others are unknown
    return report.status === "healthy" ? null : { ...stateOf(report), count: format(report.problems?.length || 1) };
  },
  alerts({ active, suppressed, gap }) {
    const quiet = suppressed > 0 ? { kind: "", text: `${format(suppressed)} suppressed` } : null;
    return counted(active, gap, "firing", "alerts") ?? quiet;
  },
  targets: ({ down, gap }) => counted(down, gap, "down", "targets"),
};

function findingOf(name) {
  const { value, failure } = status[name];
  if (isForbidden(status[name])) return { kind: "" };
  if (failure !== undefined) return { ...unknown, text: `${name} unknown` };
  return value === undefined ? { kind: "" } : findings[name](value);
}

// verdict returns the badge's colour and text. It is green only if all parts are known and have nothing to report.
function verdict(found) {
  const { value, failure } = status.health;
  if (failure?.status === 401) return ["bad", "token needed"];
  if (isForbidden(status.health)) return ["", "token cannot read"];
  if (Object.values(status).every((part) => part.failure)) return ["bad", "unreachable"];
  if (found.length === 0) return ["good", `${value.node_id} is healthy`];
  const kind = ["bad", "poor"].find((worst) => found.some((finding) => finding.kind === worst)) ?? "";
  return [kind, found.map((finding) => finding.text).filter(Boolean).join(" · ") || "…"];
}

// showStatus updates the badge, and the links in tabs, which has one for each part of the status.
export function showStatus(badge, tabs) {
  const found = Object.keys(findings).map((name) => {
    const finding = findingOf(name);
    // A pseudo-element shows the count, so that the link's text stays the page's name.
    Object.assign(tabs[name].dataset, { count: finding?.count ?? "", kind: finding?.kind ?? "" });
    tabs[name].title = finding?.text ?? "";
    return finding;
  });
  if (isTrial()) found.unshift({ kind: "poor", text: "trial mode" });
  const [kind, text] = verdict(found.filter(Boolean));
  // A token with a selector is shown only findings about its own alerts and targets. An outage has its notice.
  badge.hidden = lacksAlerts() || (readsSomeSeries() && kind === "good");
  badge.className = `state ${kind}`;
  if (badge.textContent !== text) badge.textContent = text; // screen readers announce each change
  const reasons = Object.values(status).map(({ value, failure }) => failure?.message ?? value?.gap);
  const problems = status.health.value?.problems?.map((problem) => problem.message) ?? [];
  badge.title = [...new Set([...reasons, ...problems])].filter(Boolean).join("\n");
}
