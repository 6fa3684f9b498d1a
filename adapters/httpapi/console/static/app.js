// The frame around the pages: which one is shown, the header, the theme and the token.

import { forgetToken, isSignedIn, lacksAlerts, lacksScope, now, readsSomeSeries, setToken } from "./base/api.js";
import { preferredZone, useZone } from "./base/zone.js";
import { announce, dialog, el, field } from "./widgets/dom.js";
import { arrange } from "./widgets/inplace.js";
import { refresh, status, watch } from "./widgets/status.js";
import { cluster } from "./cluster/cluster.js";
import { queries } from "./cluster/queries.js";
import { targets } from "./cluster/targets.js";
import { metrics } from "./metrics/metrics.js";
import { dashboards } from "./dashboards/dashboards.js";
import { alerts } from "./alerts/alerts.js";
import { silenceLink } from "./alerts/silences.js";
import { explore } from "./explore/explore.js";
import { showStatus } from "./header.js";
import { showOutage } from "./outage.js";
import { overview } from "./overview.js";
import { preparePrinting } from "./printing.js";

const pages = { overview, explore, dashboards, metrics, alerts, targets, cluster, queries };
const titleOf = (name) => name[0].toUpperCase() + name.slice(1);
const links = Object.fromEntries(Object.keys(pages).map((key) => [key, el("a", { href: `#/${key}` }, titleOf(key))]));
const main = document.getElementById("main");
let leave = new AbortController(); // ended when another page is shown
let shown = {}; // the page's name and tabs, and update, with which some pages show another of their addresses

const scopesWaitMax = 1000; // milliseconds for which the first page waits for the token's scopes

// usablePages returns the pages that have a tab, beginning with the one that the console opens on.
function usablePages() {
  if (!readsSomeSeries()) return Object.keys(pages);
  return ["dashboards", "explore", "metrics", ...lacksAlerts() ? [] : ["alerts", "overview"]];
}

// pageFor returns the page for a name in an address. A link to a page without a tab opens, and names the scope that the
// token lacks. The overview is not such a link, but the console's own address.
function pageFor(wanted) {
  const usable = usablePages();
  const opens = wanted === "overview" ? usable.includes(wanted) : Object.hasOwn(pages, wanted);
  return opens ? wanted : usable[0];
}

// show opens the page that the address names: #/cluster, or #/explore?metric=….
function show() {
  const [, wanted, query] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash);
  if (/^silences(\/|$)/.test(wanted)) { // Alertmanager's addresses, which notifications link to
    location.replace(silenceLink(wanted, query));
    return;
  }
  const name = pageFor(wanted);
  if (shown.name === name && shown.update !== undefined) {
    shown.update(query);
    return;
  }
  leave.abort();
  leave = new AbortController();
  useZone(preferredZone());
  const here = { name, tabs: usablePages().join() };
  arrange(document.getElementById("pages"), usablePages().map((key) => links[key]));
  document.querySelector(".brand").href = `#/${usablePages()[0]}`;
  document.body.classList.toggle("restricted", readsSomeSeries());
  shown = here;
  document.title = `${titleOf(name)} · RaftMetrics`;
  announce(titleOf(name));
  for (const [key, link] of Object.entries(links)) link.ariaCurrent = key === name ? "page" : null;
  main.replaceChildren();
  pages[name](main, query, leave.signal, (update) => {
    here.update = update;
  });
}

// reopen reloads the page.
function reopen() {
  shown = {};
  show();
}

// openWithToken shows the page once the token's scopes are known, so that a customer never sees the operator's tabs.
function openWithToken() {
  leave.abort();
  shown = {};
  main.replaceChildren();
  Promise.race([refresh(), new Promise((resolve) => { setTimeout(resolve, scopesWaitMax); })])
    .then(() => shown.name === undefined && show());
}

let clockOffset = 0;

function onStatus() {
  const { alerts, targets, cluster: health } = links;
  showStatus(document.getElementById("health"), { alerts, targets, health });
  showOutage(document.getElementById("outage"), status.health);
  document.body.classList.toggle("read-only", lacksScope("admin"));
  document.body.classList.toggle("no-silences", lacksScope("silence"));
  const before = clockOffset;
  clockOffset = now() - Date.now();
  const hadWrongClock = Math.abs(clockOffset - before) > 1000; // and so the page has wrong time ranges
  if (shown.name !== undefined && (hadWrongClock || shown.tabs !== usablePages().join())) reopen();
}

let declined = false; // the dialog was closed without a token, so that only the key opens it again

// promptForToken opens a dialog to enter a token, or to sign out. rejected says that the node has not accepted the
// one that was entered.
function promptForToken({ rejected }) {
  if (document.querySelector("dialog[open]") !== null) return;
  const input = el("input", {
    type: "password", autocomplete: "current-password", required: true,
    pattern: "[ -~]*", title: "A token consists of ASCII characters.",
  });
  const stay = el("input", { type: "checkbox", name: "stay" });
  const signOut = () => {
    forgetToken();
    close();
    openWithToken();
  };
  declined = true;
  const onSubmit = () => {
    declined = false;
    setToken(input.value.trim(), { stay: stay.checked });
    openWithToken();
  };
  const { close } = dialog({ title: "Which token?", action: "Use it", onSubmit },
    el("p", {}, "Enter the token that you were given, or this node's AUTH_TOKEN."),
    rejected && el("p", { class: "problem", role: "alert" }, "That token was rejected. It may be mistyped or expired."),
    field("Token", input),
    el("label", { class: "choice" }, stay, "Stay signed in on this browser"),
    el("p", { class: "soft" }, "Then links in notifications open without asking, and the browser keeps the token on " +
      "its disk until you sign out. Otherwise this tab keeps it until it is closed."),
    isSignedIn() && !rejected &&
      el("p", {}, el("button", { type: "button", class: "quiet", onclick: signOut }, "Sign out")));
}

function skipToContent(event) {
  event.preventDefault(); // the fragment names the page
  main.focus();
}

function chooseTheme(theme) {
  document.documentElement.dataset.theme = theme;
  localStorage.setItem("raftmetrics-theme", theme);
}

function otherTheme() {
  const { theme } = document.documentElement.dataset;
  const dark = theme ? theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  chooseTheme(dark ? "light" : "dark");
  document.dispatchEvent(new Event("theme-changed")); // canvases do not follow the style sheet
}

const saved = localStorage.getItem("raftmetrics-theme");
if (saved !== null) document.documentElement.dataset.theme = saved;
document.getElementById("theme").addEventListener("click", otherTheme);
document.getElementById("token").addEventListener("click", () => promptForToken({ rejected: false }));
document.addEventListener("token-wanted", () => declined || promptForToken({ rejected: isSignedIn() }));
document.addEventListener("status-changed", refresh);
document.querySelector(".skip").addEventListener("click", skipToContent);
addEventListener("hashchange", show);
preparePrinting();
watch(new AbortController().signal, onStatus);
openWithToken();
