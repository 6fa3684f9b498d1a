// The steps that grow a single node into a cluster. Such a node accepts no members until it is restarted.

import { quote } from "../base/api.js";
import { dialog, el, field, snippet } from "../widgets/dom.js";

const example = "db-2:8080, db-3:8080";

export function growDialog(node) {
  const steps = el("div", { class: "view" });
  const show = () => steps.replaceChildren(...stepsOf(node, input.value.trim() || example));
  const input = el("input", { name: "workers", placeholder: example, oninput: show });
  dialog({ title: "Add a node" },
    el("p", {}, "This is a single node. With two more it becomes a cluster that survives the loss of any one, " +
      "and keeps its data."),
    field("Addresses of the new nodes", input), steps);
  show();
}

function stepsOf(node, text) {
  const addresses = text.split(/[\s,]+/).filter(Boolean).map((host) => (/:\d+$/.test(host) ? host : `${host}:8080`));
  const ids = [...addresses, ""].map((_, i) => `worker-${i + 1}`).filter((id) => id !== node.id);
  const workers = addresses.map((address, i) => {
    const port = address.split(":").at(-1);
    return snippet(`NODE_ROLE=worker NODE_ID=${ids[i]} PORT=${port} DATA_DIR=data-${ids[i]} raftmetrics`);
  });
  return [
    el("p", {}, "1. Give all nodes the same AUTH_TOKEN, and the new ones this node's options and files for scraping " +
      "and alerting, such as PROMETHEUS_CONFIG and ALERTMANAGER_CONFIG."),
    el("p", {}, "2. Start each new node on its machine:"),
    ...workers,
    el("p", {}, "3. Restart this node on its data directory, with its previous options and these:"),
    snippet(`NODE_ROLE=control NODE_ID=${quote(node.id)} WORKER_HOSTS=${quote(addresses.join(","))} raftmetrics`),
    el("p", { class: "note" }, "This page then shows the replicas arrive."),
  ];
}
