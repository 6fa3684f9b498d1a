// The grid of nodes × shards on the Cluster page.

import { bytes, duration } from "../base/format.js";
import { el } from "../widgets/dom.js";

const lagMax = 1000; // log entries; fewer are on their way at any time under load

const marks = {
  leader: ["L", "leads the shard: writes go through it"],
  voter: ["●", "has a replica"],
  learner: ["○", "is being filled"],
  departing: ["–", "is being removed"],
  behind: ["◐", "has a replica that is catching up"],
  silent: ["✕", "has a replica, but is unreachable"],
};

const details = {
  Version: (node) => node.version || "–",
  Clock: ({ clock_offset_ms: ms }) => (ms === undefined ? "–" : `${ms < 0 ? "−" : "+"}${duration(Math.abs(ms))}`),
  "Disk free": (node) => bytes(node.disk_free_bytes),
};

export const isReachable = (node) => node.state !== "silent" && node.state !== "unknown";

// replicaKey explains the marks that table has.
export function replicaKey(table) {
  return Object.entries(marks).filter(([kind]) => table.querySelector(`.${kind}`))
    .map(([kind, [mark, meaning]]) => el("span", {}, el("i", { class: `replica ${kind}` }, mark), meaning));
}

export function replicaTable({ nodes, shards }) {
  const head = el("tr", {}, el("th", { scope: "col" }, "Node"),
    Object.keys(details).map((label) => el("th", { scope: "col", class: "wide" }, label)),
    shards.map(({ shard }) => el("th", { scope: "col", class: "shard", "aria-label": `Shard ${shard}` }, `${shard}`)));
  return el("table", { class: "nodes" }, el("caption", { class: "unseen" }, "Replicas of each shard on each node"),
    el("thead", {}, head), el("tbody", {}, nodes.map((node) => nodeRow(node, shards))), replicaCounts(nodes, shards));
}

// replicaCounts counts the reachable voters of each shard. The highest number of voters is what all should have.
function replicaCounts(nodes, shards) {
  const reachable = new Set(nodes.filter(isReachable).map((node) => node.id));
  const voters = shards.map((shard) => shard.replicas.filter((replica) => replica.role === "voter"));
  const wanted = Math.max(0, ...voters.map((replicas) => replicas.length));
  const cells = voters.map((replicas) => {
    const count = replicas.filter((replica) => reachable.has(replica.node)).length;
    if (count < wanted) return el("td", { class: "shard missing" }, `${count}/${wanted}`);
    return el("td", { class: "shard" }, `${count}`);
  });
  return el("tfoot", {}, el("tr", {}, el("th", { scope: "row" }, "Replicas"),
    Object.keys(details).map(() => el("td", { class: "wide" })), cells));
}

function nodeRow(node, shards) {
  const state = node.state === "silent" ? "unreachable" : node.state;
  const heard = node.state === "silent" && node.last_heard_ms !== null ? ` for ${duration(node.last_heard_ms)}` : "";
  const kind = node.state === "alive" ? "good" : isReachable(node) ? "poor" : "bad";
  const place = ` · ${node.role === "embedded" ? "single" : node.role} · ${node.address}`;
  return el("tr", {},
    el("th", { scope: "row" }, el("span", { class: `state ${kind}` }, node.id),
      el("div", { class: "soft about" }, state, heard, el("span", { class: "wide" }, place))),
    Object.values(details).map((detail) => el("td", { class: "wide" }, detail(node))),
    shards.map((shard) => replicaCell(node, shard)));
}

function kindOf(replica, shard, node) {
  if (!isReachable(node)) return "silent";
  if (replica.role !== "voter") return replica.role;
  if (shard.leader === node.id) return "leader";
  return replica.lag > lagMax ? "behind" : "voter";
}

function replicaCell(node, shard) {
  const replica = shard.replicas.find((r) => r.node === node.id);
  if (replica === undefined) return el("td", { class: "shard" });
  const kind = kindOf(replica, shard, node);
  const [mark, meaning] = marks[kind];
  const lag = replica.lag > 0 ? `, ${replica.lag} entries behind` : "";
  const title = `${node.id} ${meaning}${lag} (shard ${shard.shard})`;
  return el("td", { class: "shard" },
    el("i", { class: `replica ${kind}`, title, role: "img", "aria-label": title }, mark));
}
