// Downloads the values of a chart as a CSV file.

import { windowAt } from "./calendar.js";
import { el, escapeControls } from "./dom.js";
import { units } from "./format.js";
import { isNumber } from "./sqlrows.js";
import { isoInZone, zoneName } from "./zone.js";

// csvButton downloads what data() returns: the lines of a chart, or the rows of an SQL result.
export function csvButton(data, title) {
  const save = () => {
    const all = data();
    const table = Array.isArray(all) ? ofRows(all) : ofLines(all);
    const link = el("a", { download: `${title().replace(/[^\w.-]+/g, "-").slice(0, 80)}.csv`, href: URL.createObjectURL(new Blob([table.map(line).join("")], { type: "text/csv" })) });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  };
  return el("button", { type: "button", class: "quiet", onclick: save }, "Save as CSV");
}

// ofLines has a row for each time with a value, in the zone in use, and a column for each line. Windows of whole
// days have plain dates, because spreadsheets take a time with an offset for text.
function ofLines({ times, lines }) {
  const daily = lines.every(({ width }) => width >= units.d) &&
    times.every((time) => windowAt(time, "1d").start === time);
  const write = (time) => (daily ? dateOf(isoInZone(time)) : isoInZone(time));
  const rows = times.map((time, i) => [write(time), ...lines.map(({ allValues }) => allValues[i])]);
  return [["time", ...lines.map(({ fullName }) => fullName)], ...rows.filter(([, ...values]) => values.some((value) => value !== null))];
}

const dateOf = (time) => time.split("T")[0];

// isMidnight reports whether a value of SQL is the start of a day: as a local time, or in UTC if that is in use.
function isMidnight(value) {
  const match = typeof value === "string" && /^\d{4}-\d\d-\d\dT00:00:00(?:\.0+)?(Z?)$/.exec(value);
  return Boolean(match) && (match[1] === "" || zoneName() === "UTC");
}

// ofRows writes plain dates in a column that has only starts of days.
function ofRows(rows) {
  const columns = Object.keys(rows[0] ?? {});
  const daily = columns.map((name) => rows.every((row) => row[name] === null || isMidnight(row[name])));
  const cells = (row) => columns.map((name, i) => (daily[i] && row[name] !== null ? dateOf(row[name]) : row[name]));
  return [columns, ...rows.map(cells)];
}

const line = (cells) => `${cells.map(cell).join(",")}\r\n`;

// cell quotes a string, and prefixes ' to anything that a spreadsheet would run as a formula.
function cell(value) {
  if (value === null || value === undefined) return "";
  if (isNumber(value)) return String(value);
  const text = escapeControls((typeof value === "object" ? JSON.stringify(value) : String(value)).replace(/^[=+\-@\t\r]/, "'$&"));
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
