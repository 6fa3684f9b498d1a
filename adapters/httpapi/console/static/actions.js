// Cluster operations. Each opens a dialog that explains its effect and shows the equivalent curl command.

import { curl, download, request } from "./api.js";
import { copyButton, el, field, options } from "./dom.js";

// A task sends a request to path with method, and with fields as the body. load(inputs) fills the fields with the
// current values. done(result) returns the message to show. A node in the path comes from the field "node".
const tasks = [
  { label: "Add a node", brief: "More capacity, more replicas", title: "Add a node", run: "Add it", path: "/cluster/nodes", method: "POST",
    text: "Start it with NODE_ROLE=worker, a NODE_ID of its own and the same secret; it waits. Then enter its address here: replicas move to it without downtime.",
    fields: { address: ["Address", "host:8080"] }, done: (a) => `${a.id} is a member now.` },
  { label: "Remove a node", brief: "Its replicas move to the others first", title: "Remove a node", run: "Remove it", path: "/cluster/nodes/", method: "DELETE", load: loadNodes,
    text: "It hands its replicas to other nodes, then it leaves the cluster and its process ends. Its data directory may be deleted after that. A node that is permanently lost can be removed, too: the others rebuild its replicas.",
    fields: { node: ["Node"] },
    done: (a) => (a === null ? "It has left the cluster." : `${a.replicas} replicas are moving. Press again to see whether it has left.`) },
  { label: "Retention", brief: "How long samples are kept", title: "How long samples are kept", run: "Change it", path: "/cluster/retention", method: "PUT", load: loadPolicy,
    text: "Older samples are deleted permanently, within a minute or two. 0 keeps everything. The first rule whose pattern matches a metric decides.",
    fields: { default: ["All metrics", "30d"], rules: ["Rules, one a line", "debug_* 7d"] }, done: () => "All shards keep samples that long now." },
  { label: "Verify", brief: "Are all replicas equal?", title: "Are all replicas equal?", run: "Compare", path: "/cluster/verify", method: "GET",
    text: "Reads every replica of every shard at the same point and compares digests. It changes nothing, and takes a few seconds per gigabyte.",
    done: (a) => ({ equal: "All replicas are equal.", different: "Replicas differ! Check the logs of the nodes.", incomplete: "No two replicas differ, but not every node responded. Try again later." })[a.result] },
  { label: "Back up", brief: "Everything in one file, while writes continue", title: "Back up the cluster", run: "Download", path: "/cluster/backup", method: "GET", file: "raftmetrics-backup.tar",
    text: "Downloads one archive with every shard, while writes continue. `raftmetrics backup restore` restores a node from it.",
    done: () => "The archive is saved. `raftmetrics backup verify` checks it." },
  { label: "Rebalance", brief: "Move replicas to nodes that have fewer", title: "Rebalance the replicas", run: "Begin", path: "/cluster/rebalance", method: "POST",
    text: "The cluster does this automatically. This starts it now: replicas move to nodes that have fewer.",
    done: (a) => (a.moves.length === 0 ? "There is nothing to move." : `${a.moves.length} moves have begun.`) },
];

export function actions() {
  return tasks.map((task) => el("button", { type: "button", "aria-label": task.title, onclick: () => open(task) }, task.label, el("span", { class: "soft" }, task.brief)));
}

async function open(task) {
  const inputs = Object.fromEntries(Object.entries(task.fields ?? {}).map(([name, [, example]]) => [name, control(name, example)]));
  const command = el("code");
  const note = el("p", { class: "note", role: "status" });
  const run = el("button", { type: "submit" }, task.run);
  const wanted = () => requestOf(task, inputs);
  const showCommand = () => { command.textContent = curl(wanted().path, wanted()); };
  const send = async (event) => {
    event.preventDefault();
    note.textContent = "…";
    run.disabled = true;
    try {
      const result = task.file ? await download(task.path, task.file) : await request(wanted().path, wanted());
      note.textContent = task.done(result);
    } catch (failure) {
      note.textContent = failure.message;
    }
    run.disabled = false;
  };
  const dialog = el("dialog", { "aria-label": task.title, onclose: () => dialog.remove() },
    el("form", { onsubmit: send, oninput: showCommand }, el("h2", {}, task.title), el("p", {}, task.text),
      Object.entries(inputs).map(([name, input]) => field(task.fields[name][0], input)),
      el("div", { class: "row" }, el("pre", {}, command), copyButton(() => command.textContent)), note,
      el("div", { class: "row end" }, el("button", { type: "button", class: "quiet", onclick: () => dialog.close() }, "Close"), run)));
  document.body.append(dialog);
  dialog.showModal();
  if (task.load) await task.load(inputs).catch((failure) => { note.textContent = failure.message; });
  showCommand();
}

function control(name, example) {
  if (name === "rules") return el("textarea", { name, rows: 4, placeholder: example });
  return name === "node" ? el("select", { name, required: true }) : el("input", { name, placeholder: example, required: true });
}

async function loadNodes(inputs) {
  const { nodes } = await request("/cluster");
  inputs.node.append(...options(["", ...nodes.map((node) => node.id)], ""));
}

async function loadPolicy(inputs) {
  const policy = await request("/cluster/retention");
  inputs.default.value = policy.default;
  inputs.rules.value = policy.rules.map((rule) => `${rule.metric} ${rule.keep}`).join("\n");
}

function requestOf({ path, method, fields }, inputs) {
  if (fields === undefined) return { path, method };
  const { node, rules, ...body } = Object.fromEntries(Object.entries(inputs).map(([name, input]) => [name, input.value.trim()]));
  if (node !== undefined) return { path: path + encodeURIComponent(node), method };
  if (rules !== undefined) body.rules = rules.split("\n").filter((line) => line.trim() !== "").map(rule);
  return { path, method, body };
}

// rule reads "debug_* 7d".
function rule(line) {
  const [metric, keep = ""] = line.trim().split(/\s+/);
  return { metric, keep };
}
