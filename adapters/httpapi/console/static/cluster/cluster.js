// The Cluster page: problems, figures, the archive, the replicas, and the operator's actions.

import { now, request } from "../base/api.js";
import { bytes, duration } from "../base/format.js";
import { el, facts, update } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { poll, status, watch } from "../widgets/status.js";
import { actions } from "./actions.js";
import { isReachable, replicaKey, replicaTable } from "./replicas.js";

const deadline = 10; // seconds

export function cluster(main, query, signal) {
  const [problems, figures, replicas, archive, tasks] = Array.from({ length: 5 }, () => el("section"));
  tasks.className = "needs-admin";
  main.append(el("h1", {}, "Cluster"), problems, figures, replicas, archive, tasks);
  figures.append(el("p", { class: "note" }, "Loading…"));
  watch(signal, () => {
    const { value, failure } = status.health;
    const others = value?.problems?.filter(({ code }) => code !== "nodes_silent"); // which is above every page
    update(problems, failure ? failed("The health", failure) : problemList(others));
  });
  const grid = el("div", { class: "scroll" });
  const key = el("p", { class: "key" });
  poll(2, signal, () => request("/cluster", { signal, deadline }), ({ value: state, failure }) => {
    if (failure) {
      update(figures, failed("The state of the nodes", failure));
      replicas.replaceChildren();
      return;
    }
    update(figures, facts([...clusterFacts(state), ...settingFacts(state)]));
    update(grid, replicaTable(state));
    update(key, replicaKey(grid));
    if (!grid.isConnected) replicas.append(grid, key);
    update(tasks, el("h2", {}, "Operations"),
      el("div", { class: "tasks" }, actions(state.nodes.find((node) => node.role === "embedded"))));
  });
  poll(5, signal, () => request("/cluster/archive", { signal, deadline }), ({ value, failure }) => {
    update(archive, failure ? failed("The archive's state", failure) : archiveView(value));
  });
}

const failed = (what, failure) => el("p", { class: "problem" }, `${what} is unknown. `, reasonOf(failure));

// problemList shows the problems of a health report. A message has the finding, and then its effect and the remedy.
export function problemList(problems = []) {
  return problems.map(({ message, code, since }) => {
    const age = now() - Date.parse(since);
    const [finding, ...rest] = message.split("; ");
    return el("div", { class: "alarm" }, el("strong", {}, finding),
      rest.length > 0 && el("p", { class: "remedy" }, rest.join("; ")),
      el("p", { class: "soft" }, `${code}, for ${age < 60_000 ? "less than a minute" : duration(age)}`));
  });
}

export function clusterFacts({ nodes, shards }) {
  const free = nodes.map((node) => node.disk_free_bytes).filter((size) => size !== null);
  return [
    ["Reachable nodes", `${nodes.filter(isReachable).length} of ${nodes.length}`],
    ["Shards with a leader", `${shards.filter((shard) => shard.leader !== null).length} of ${shards.length}`],
    ["Least free disk", bytes(free.length === 0 ? null : Math.min(...free))],
  ];
}

function settingFacts({ nodes, retention }) {
  const versions = new Set(nodes.map((node) => node.version).filter(Boolean));
  const rules = retention.rules?.length > 0 ? ", with exceptions" : "";
  const size = retention.size ? `, up to ${retention.size} a node` : "";
  return [
    [versions.size > 1 ? "Versions" : "Version", [...versions].join(", ") || "–"],
    ["Retention", (retention.default === "0" ? "forever" : retention.default) + rules + size],
  ];
}

const archiveRoles = { attaching: "not attached yet", read_only: "read-only", fenced: "fenced by another writer" };
const dayBefore = (date) => new Date(Date.parse(date) - 86400e3).toISOString().slice(0, 10);

function archiveView(archive) {
  if (archive.role === "none") return [];
  const { url, role, days, damaged = [], first_day: first, dropped_before: dropped, starts_at: starts } = archive;
  const notes = [
    archive.problem?.message,
    damaged.length > 0 && `Damaged days: ${damaged.join(", ")}.`,
  ];
  return [
    el("h2", {}, "Archive ", el("span", { class: "soft" }, [url, archiveRoles[role]].filter(Boolean).join(" · "))),
    facts([
      ["Archived days", days === 0 ? "none yet" : `${first} to ${dayBefore(archive.written_before)}`],
      starts && ["Waits for imports until", `${starts.slice(0, 16).replace("T", " ")} UTC`],
      archive.days_behind > 0 && ["Days to write", String(archive.days_behind)],
      archive.pending_deletions > 0 && ["Pending deletions", String(archive.pending_deletions)],
      ["Archived after", archive.after],
      ["In the shards", dropped > first ? `from ${dropped}` : "all days"],
    ].filter(Boolean)),
    ...notes.filter(Boolean).map((text) => el("p", { class: "problem" }, text)),
  ];
}
