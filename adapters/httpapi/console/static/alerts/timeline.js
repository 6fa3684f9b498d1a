// The timeline of a rule's alerts: a row for each series, with the spans in which it is pending and firing.

import { duration, moment } from "../base/format.js";
import { named } from "../query/naming.js";
import { el } from "../widgets/dom.js";

const rowsAtOnce = 12;
const alertsListed = 20;
const width = 1000; // of a bar, in the units of its paths
const spanWidthMin = 3; // keeps a single evaluation in a month visible

export const fired = (alerts) => alerts.filter(({ firedAt }) => firedAt !== null);

// timeline returns the rows for a result of replay, the series that fire longest first. Real alerts have the address
// of their chart, and are shown only while they fire, so they need no key.
export function timeline({ series, from, to }, { hasKey = true } = {}) {
  const firingTime = (alerts) => fired(alerts).reduce((sum, { firedAt, endedAt }) => {
    return sum + Math.min(to, endedAt) - Math.max(from, firedAt);
  }, 0);
  const rest = named(series.map((one) => ({ ...one, metric: "", firing: firingTime(one.alerts) })), {})
    .sort((a, b) => b.firing - a.firing);
  const shared = rest[0].name && rest[0].shared;
  const heading = el("span", {}, shared ? `Alerts with ${shared}` : "Alerts");
  const rows = el("div");
  const more = el("button", { type: "button", class: "quiet", onclick: () => extend(100).firstChild.focus() });
  function extend(count) {
    const added = rest.splice(0, count).map((one) => row(one, { from, to }));
    rows.append(...added);
    more.textContent = `Show more (${rest.length.toLocaleString("en")} series)`;
    more.hidden = rest.length === 0;
    return added[0];
  }
  extend(rowsAtOnce);
  const key = ["pending", "firing"].map((state) => el("span", {}, el("i", { class: state }), state));
  const caption = (hasKey || shared) && el("p", { class: "soft states" }, heading, hasKey && key);
  return el("div", { class: "timeline" }, caption, rows, more);
}

function row({ name, fullName, alerts, firing }, range) {
  const count = fired(alerts).length;
  const outcome = count === 0 ? "only pending" : `${count.toLocaleString("en")} × firing, ${duration(firing)}`;
  const listed = alerts.slice(-alertsListed).reverse().map((alert) =>
    el("li", {}, el(alert.address ? "a" : "span", { href: alert.address }, inWords(alert, range.to))));
  const earlier = alerts.length - listed.length;
  return el("details", {},
    el("summary", {}, el("span", {}, name || fullName || "no labels"), el("span", { class: "soft" }, outcome),
      bar(alerts, range)),
    el("ul", { class: "soft" }, listed, earlier > 0 && el("li", {}, `${earlier.toLocaleString("en")} earlier ones`)));
}

function inWords({ activeAt, firedAt, endedAt, beganEarlier }, to) {
  const start = firedAt ?? activeAt;
  const length = endedAt > to ? "until the end of the range" : `for ${duration(endedAt - start)}`;
  return `${beganEarlier ? "Since before " : ""}${moment(start)}: ${firedAt === null ? "pending" : "firing"} ${length}`;
}

// bar draws pending spans thinner than firing ones, so that they differ without colours, too.
function bar(alerts, { from, to }) {
  const x = (time) => (width * (Math.min(to, Math.max(from, time)) - from)) / (to - from);
  const outline = (spans, top, bottom) => spans.filter(([start, end]) => end > Math.max(from, start))
    .map(([start, end]) => {
      const left = Math.min(x(start), width - spanWidthMin);
      return `M${left} ${top}H${Math.max(x(end), left + spanWidthMin)}V${bottom}H${left}z`;
    }).join("");
  const pending = alerts.map(({ activeAt, firedAt, endedAt }) => [activeAt, firedAt ?? endedAt]);
  const firing = fired(alerts).map(({ firedAt, endedAt }) => [firedAt, endedAt]);
  const root = svg("svg", { viewBox: `0 0 ${width} 4`, preserveAspectRatio: "none", "aria-hidden": "true" });
  root.append(svg("path", { class: "pending", d: outline(pending, 1, 3) }));
  root.append(svg("path", { class: "firing", d: outline(firing, 0, 4) }));
  return root;
}

function svg(tag, attributes) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return element;
}
