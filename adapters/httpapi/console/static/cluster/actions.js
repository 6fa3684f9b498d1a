// Cluster operations. Each opens a dialog that explains its effect and shows the equivalent curl command.

import { curl, download, request } from "../base/api.js";
import { copyButton, dialog, el, field, options } from "../widgets/dom.js";
import { growDialog } from "./grow.js";

const verdicts = {
  equal: "All replicas are equal.",
  different: "Replicas differ! Check the logs of the nodes.",
  incomplete: "No two replicas differ, but not every node responded. Try again later.",
};

// A task sends a request to path with method, and with fields as the body. load(inputs) fills the fields with the
// current values. done(result) returns the message to show. A node in the path comes from the field "node". On a single
// node, a task with needsCluster is omitted, and one with onSingle calls that instead.
const tasks = [
  {
    label: "Add a node", brief: "More capacity, more replicas", title: "Add a node", run: "Add it",
    text: "Start it with its own NODE_ID, and all other options of a control node, or of a worker if the cluster has " +
      "only one control node; it waits. " +
      "Then enter its address here: replicas move to it without downtime.",
    path: "/cluster/nodes", method: "POST", fields: { address: ["Address", "host:8080"] }, onSingle: growDialog,
    done: ({ id }) => `${id} is a member now.`,
  },
  {
    label: "Remove a node", brief: "Its replicas move to the others first", title: "Remove a node", run: "Remove it",
    text: "It hands its replicas to other nodes, then it leaves the cluster and its process ends. Its data directory " +
      "may be deleted after that. A node that is permanently lost can be removed, too: others rebuild its replicas.",
    path: "/cluster/nodes/", method: "DELETE", fields: { node: ["Node"] }, load: loadNodes, needsCluster: true,
    done: (result) => (result === null ? "It has left the cluster."
      : `${result.replicas} replicas are moving. Press again to see whether it has left.`),
  },
  {
    label: "Retention", brief: "How long samples are kept", title: "How long samples are kept", run: "Change it",
    text: "Older samples are deleted permanently, within a minute or two. 0 keeps everything. " +
      "The first rule whose pattern matches a metric decides. Beyond the size, the oldest days of all metrics go.",
    path: "/cluster/retention", method: "PUT", load: loadPolicy,
    fields: {
      default: ["All metrics", "30d"], rules: ["Rules, one a line", "debug_* 7d"],
      size: ["Size on each node, or 0", "100GiB"],
    },
    done: () => "All shards keep samples that long now.",
  },
  {
    label: "Verify", brief: "Are all replicas equal?", title: "Are all replicas equal?", run: "Compare",
    text: "Reads every replica of every shard at the same point and compares digests. " +
      "It changes nothing, and takes a few seconds per gigabyte.",
    path: "/cluster/verify", method: "GET", needsCluster: true,
    done: ({ result }) => verdicts[result],
  },
  {
    label: "Back up", brief: "Everything in one file, while writes continue", title: "Back up the cluster",
    run: "Download",
    text: "Downloads one file with every shard, while writes continue. " +
      "`raftmetrics backup restore` restores a node from it.",
    path: "/cluster/backup", method: "GET", file: "raftmetrics-backup.tar",
    done: () => "The backup is saved. `raftmetrics backup verify` checks it.",
  },
  {
    label: "Rebalance", brief: "Move replicas to nodes that have fewer", title: "Rebalance the replicas", run: "Begin",
    text: "The cluster does this automatically. This starts it now: replicas move to nodes that have fewer.",
    path: "/cluster/rebalance", method: "POST", needsCluster: true,
    done: ({ moves }) => (moves.length === 0 ? "There is nothing to move." : `${moves.length} moves have begun.`),
  },
];

// actions returns a button for each task. single is the node that runs without a cluster, if it is one.
export function actions(single) {
  return tasks.filter((task) => !(single && task.needsCluster)).map((task) => {
    const onclick = () => (single && task.onSingle ? task.onSingle(single) : open(task));
    return el("button", { type: "button", "aria-label": task.title, onclick },
      task.label, el("span", { class: "soft" }, task.brief));
  });
}

async function open(task) {
  const fields = Object.entries(task.fields ?? {});
  const inputs = Object.fromEntries(fields.map(([name, [, example]]) => [name, control(name, example)]));
  const command = el("code");
  const showCommand = () => {
    const wanted = requestOf(task, inputs);
    command.textContent = curl(wanted.path, wanted) + (task.file ? ` --fail -o ${task.file}` : "");
  };
  let loaded = task.load === undefined;
  const onSubmit = async (signal) => {
    // Empty fields would remove the retention rules, and with them samples.
    if (!loaded) throw new Error("The current values have not been loaded. Wait, or open this dialog again.");
    const wanted = requestOf(task, inputs);
    return task.done(await (task.file ? download(task.path, task.file, signal) : request(wanted.path, wanted)));
  };
  const { element, fail } = dialog({ title: task.title, action: task.run, onSubmit }, el("p", {}, task.text),
    fields.map(([name, [label]]) => field(label, inputs[name])),
    el("div", { class: "row" }, el("pre", { class: "command" }, command), copyButton(() => command.textContent)));
  element.addEventListener("input", showCommand);
  const controls = Object.values(inputs);
  for (const input of controls) input.disabled = !loaded; // the current values would replace what is typed
  try {
    await task.load?.(inputs);
    loaded = true;
  } catch (failure) {
    fail(failure);
  }
  for (const input of controls) input.disabled = false;
  controls[0]?.focus();
  showCommand();
}

function control(name, example) {
  if (name === "rules") return el("textarea", { name, rows: 4, placeholder: example });
  if (name === "node") return el("select", { name, required: true });
  return el("input", { name, placeholder: example, required: name !== "size" });
}

async function loadNodes(inputs) {
  const { nodes } = await request("/cluster");
  inputs.node.append(...options(["", ...nodes.map((node) => node.id)], ""));
}

async function loadPolicy(inputs) {
  const policy = await request("/cluster/retention");
  inputs.default.value = policy.default;
  inputs.size.value = policy.size ?? "0";
  inputs.rules.value = policy.rules.map((rule) => `${rule.metric} ${rule.keep}`).join("\n");
}

function requestOf({ path, method, fields }, inputs) {
  if (fields === undefined) return { path, method };
  const values = Object.entries(inputs).map(([name, input]) => [name, input.value.trim()]);
  const { node, rules, ...body } = Object.fromEntries(values);
  if (node !== undefined) return { path: path + encodeURIComponent(node), method };
  if (rules !== undefined) body.rules = rules.split("\n").filter((line) => line.trim() !== "").map(rule);
  return { path, method, body };
}

// rule reads "debug_* 7d".
function rule(line) {
  const [metric, keep = ""] = line.trim().split(/\s+/);
  return { metric, keep };
}
