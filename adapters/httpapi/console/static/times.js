// The fields of Explore that all queries of a chart share: which time, in which zone, how fine, and how many lines.

import { now } from "./api.js";
import { complete } from "./complete.js";
import { el, options } from "./dom.js";
import { milliseconds, moment } from "./format.js";
import { isMoving, readMoment, writeMoment } from "./moments.js";
import { address, calendar, fixed, iso, linesMax, moves, queries, range, spans, windowOf, windows } from "./query.js";
import { localZone, preferZone, useZone, zoneName, zones } from "./zone.js";

// times returns the fields. Each change is another chart; go() opens it.
export function times(chart, go) {
  const { from, to } = range(chart);
  const half = (to - from) / 2;
  const usual = chart.from === "" && chart.to === "";
  const forms = queries(chart).some((query) => query.mode === "form");
  const select = (name, label, choices) => el("label", {}, label,
    el("select", { name, onchange: (e) => go({ ...chart, [name]: e.target.value }) }, options(choices, chart[name])));
  const span = [...new Set([...spans, chart.span])].sort((a, b) => milliseconds(a) - milliseconds(b));
  return el("div", { class: "times" },
    el("div", { class: "tabs", role: "group", "aria-label": "Span" },
      link(fixed(chart, from - half, to - half), "‹", false, "Earlier"),
      span.map((s) => link({ ...chart, span: s, from: "", to: "" }, s, usual && s === chart.span)),
      link(fixed(chart, from + half, to + half), "›", false, "Later")),
    end(chart, "from", "From", go), end(chart, "to", "To", go),
    zone(chart, go),
    select("window", "Window", [["auto", `auto (${windowOf({ ...chart, window: "auto" })})`], ...new Set([...windows, ...(forms ? Object.keys(calendar) : [])])]),
    select("top", "Lines", [["", chart.mode === "sql" ? "as queried" : `top ${linesMax({ ...chart, top: "" })}`], ...["5", "10", "20", "50", "100", "500"].map((n) => [n, `top ${n}`]), "all"]),
    select("axis", "Axis", [["", "linear"], ["log", "log"]]),
    moves(chart) && select("refresh", "Refresh", [["", "off"], "5s", "15s", "1m"]));
}

// zone is the field for the time zone. It has the name of the one in use, and this browser remembers the choice.
function zone(chart, go) {
  const choices = [{ text: "local", note: localZone }, { text: "UTC" }, ...zones().map((text) => ({ text }))];
  const change = ({ target: input }) => {
    const name = input.value.trim() || "local";
    input.setCustomValidity(useZone(name) ? "" : "Write local, UTC, or a name such as Europe/Rome");
    if (!input.reportValidity()) return;
    preferZone(name);
    go({ ...chart, zone: name });
  };
  return el("label", {}, "Zone", complete(el("input", { name: "zone", value: zoneName(), onchange: change }), () => ({ start: 0, choices })));
}

// link is a link to another chart.
export function link(chart, text, current, description) {
  return el("a", { href: address(chart), "aria-current": current ? "true" : null, "aria-label": description, title: description }, text);
}

// end is a field for the beginning or the end of the time. The other end moves along when they would cross; with a beginning such as
// -3d it becomes now.
function end(chart, name, label, go) {
  const { from, to } = range(chart);
  const at = { from, to }[name];
  const usual = { from: `-${chart.span}`, to: "now" }[name];
  const shown = chart[name] === "" ? usual : isMoving(chart[name]) ? chart[name] : writeMoment(at, name === "to");
  const change = ({ target: input }) => {
    const text = input.value.trim();
    const ms = readMoment(text, now(), name === "to");
    input.setCustomValidity(text === "" || Number.isFinite(ms) ? "" : "Write 2026-12-22, 2026-12-22 10:30, -3d, or now");
    if (!input.reportValidity()) return;
    go(withEnd(chart, name, text === usual ? "" : text, ms));
  };
  return el("label", {}, label, el("input", { name, value: shown, title: moment(at), onchange: change, autocomplete: "off", spellcheck: "false" }));
}

function withEnd(chart, name, text, ms) {
  const { from, to } = range(chart);
  const next = { ...chart, [name]: text === "" || isMoving(text) ? text : iso(ms), window: "auto" };
  if (name === "from" && text.startsWith("-") && spans.includes(text.slice(1)) && chart.to === "") return { ...next, span: text.slice(1), from: "" };
  const ends = range(next);
  if (ends.from < ends.to) return next;
  if (name === "from" && isMoving(text)) return { ...next, to: "" };
  return name === "from" ? { ...next, to: iso(ms + to - from) } : { ...next, from: iso(ms - to + from) };
}
