// The frame around the pages: which one is shown, the node's health, the theme and the token.

import { health as fetchHealth, now, setToken } from "./api.js";
import { announce, el, every, field } from "./dom.js";
import { alerts } from "./alerts.js";
import { dashboards } from "./dashboards.js";
import { explore } from "./explore.js";
import { metrics } from "./metrics.js";
import { cluster } from "./cluster.js";
import { targets } from "./targets.js";
import { queries } from "./queries.js";
import { preferredZone, useZone } from "./zone.js";

const pages = { explore: ["Explore", explore], dashboards: ["Dashboards", dashboards], metrics: ["Metrics", metrics], alerts: ["Alerts", alerts], targets: ["Targets", targets], cluster: ["Cluster", cluster], queries: ["Queries", queries] };
const main = document.getElementById("main");
const links = Object.entries(pages).map(([key, [label]]) => el("a", { href: `#/${key}` }, label));
let leave = new AbortController(); // ended when another page is shown
let shown = { open: null, update: null }; // update shows another address of the same page, where a page can do that

// show opens the page that the address names: #/cluster, or #/explore?metric=….
function show() {
  const [name, ...query] = location.hash.replace(/^#\/?/, "").split("?");
  const [title, open] = pages[name] ?? pages.explore;
  if (shown.open === open && shown.update !== null) {
    shown.update(query.join("?"));
    return;
  }
  leave.abort();
  leave = new AbortController();
  useZone(preferredZone());
  const here = { open, update: null };
  shown = here;
  document.title = `${title} · RaftMetrics`;
  announce(title);
  for (const link of links) link.ariaCurrent = link.textContent === title ? "page" : null;
  links.find((link) => link.ariaCurrent)?.scrollIntoView({ block: "nearest", inline: "nearest" }); // not all links fit on a phone
  main.replaceChildren();
  open(main, query.join("?"), leave.signal, (update) => { here.update = update; });
}

// reopen reloads the page, for instance with another token.
function reopen() {
  shown = { open: null, update: null };
  show();
}

// showHealth keeps the badge up to date: the state, and in its title every problem.
async function showHealth() {
  const badge = document.getElementById("health");
  try {
    const off = now() - Date.now();
    const health = await fetchHealth();
    if (Math.abs(now() - Date.now() - off) > 1000) reopen(); // it showed the spans of a wrong clock
    const problems = health.problems ?? [];
    badge.className = `state ${health.status === "healthy" ? "good" : "poor"}`;
    badge.textContent = problems.length === 0 ? `${health.node_id} is ${health.status}` : `${health.status} · ${problems.length} to look at`;
    badge.title = problems.map((p) => p.message).join("\n") || health.message;
  } catch (failure) {
    badge.className = "state bad";
    badge.textContent = failure.status === 401 ? "token needed" : "unreachable";
    badge.title = failure.message;
  }
}

let declined = false; // the dialog was closed without a token, so that only the key opens it again

// promptForToken opens a dialog for the token, which is stored until the tab is closed.
function promptForToken() {
  if (document.querySelector("dialog[open]") !== null) return;
  const input = el("input", { type: "password", autocomplete: "current-password", required: true, size: 40 });
  declined = true;
  const use = () => {
    declined = false;
    setToken(input.value.trim());
    reopen();
    showHealth();
  };
  const dialog = el("dialog", { "aria-label": "Token", onclose: () => dialog.remove() },
    el("form", { method: "dialog", onsubmit: use },
      el("h2", {}, "Which token?"),
      el("p", {}, "It is what this node was started with as AUTH_TOKEN, or one of its TOKENS_FILE. This tab keeps it until it is closed."),
      field("Token", input),
      el("div", { class: "row end" },
        el("button", { type: "button", class: "quiet", onclick: () => dialog.close() }, "Cancel"),
        el("button", { type: "submit" }, "Use it"))));
  document.body.append(dialog);
  dialog.showModal();
}

function chooseTheme(theme) {
  document.documentElement.dataset.theme = theme;
  localStorage.setItem("raftmetrics-theme", theme);
}

function otherTheme() {
  const { theme } = document.documentElement.dataset;
  const dark = theme ? theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  chooseTheme(dark ? "light" : "dark");
  reopen();
}

document.getElementById("pages").append(...links);
const saved = localStorage.getItem("raftmetrics-theme");
if (saved !== null) document.documentElement.dataset.theme = saved;
document.getElementById("theme").addEventListener("click", otherTheme);
document.getElementById("token").addEventListener("click", promptForToken);
document.addEventListener("token-wanted", () => declined || promptForToken());
addEventListener("hashchange", show);
show();
every(5, new AbortController().signal, showHealth);
