// The page of an empty store: the commands that write a first sample. It proceeds automatically when one arrives.

import { request } from "./api.js";
import { copyButton, el, every } from "./dom.js";

export function firstSample(main, signal, arrived) {
  const write = `TOKEN=local-dev-token-123   # or the AUTH_TOKEN of this node
curl -H "Authorization: Bearer $TOKEN" ${location.origin}/metrics \\
  -d '{"metric_name": "cpu_usage", "value": 75.5, "tags": {"host": "web-1"}}'`;
  const page = el("section", { class: "start" },
    el("h1", {}, "Write your first sample"),
    el("p", {}, "Paste this into a shell. The chart appears here by itself."),
    el("div", { class: "row" }, el("pre", {}, el("code", {}, write)), copyButton(() => write)),
    el("p", { class: "state poor waiting", role: "status" }, "Waiting for it…"),
    el("p", { class: "note" }, "To look around with real data, type ", el("code", {}, "raftmetrics demo"), "."),
    el("p", { class: "note" }, "Prometheus (remote write), OpenTelemetry and agents for InfluxDB can write here as well: give them this address and the token."));
  main.append(page);
  const stop = new AbortController();
  signal.addEventListener("abort", () => stop.abort());
  every(1, stop.signal, async () => {
    const response = await request("/series?list=metrics&limit=1", { signal }).catch(() => null);
    if (stop.signal.aborted || !response?.metrics.length) return;
    stop.abort();
    page.remove();
    arrived();
  });
}
