// Downloads the values of a chart as a CSV file.

import { windowAt } from "../base/calendar.js";
import { units } from "../base/format.js";
import { isNumber } from "../base/longnumber.js";
import { isoInZone, zoneName } from "../base/zone.js";
import { bothPeriods } from "../query/lines.js";
import { el, escapeControls } from "../widgets/dom.js";
import { headingOf } from "./values.js";

const dayFormatKey = "raftmetrics-csv-days";

// dayFormats are the ways to write the start of a day. Spreadsheets take a time with an offset for text, and need dates
// such as 2025-11-27. This browser remembers the choice.
export const dayFormats = ["timestamps", "dates"];
export const dayFormat = () => localStorage.getItem(dayFormatKey) ?? dayFormats[0];
export const setDayFormat = (format) => localStorage.setItem(dayFormatKey, format);

// csvButton downloads what data() returns: the lines of a chart, or the rows of an SQL result.
export function csvButton(data, title) {
  const save = () => {
    const all = data();
    const [header, ...rows] = Array.isArray(all) ? ofRows(all) : ofLines(all);
    const daily = dayFormat() === "dates" ? dailyColumns(all) : [];
    const table = [header, ...rows.map((row) => row.map((value, i) => (daily[i] ? value?.split("T")[0] : value)))];
    saveFile(new Blob([table.map(line).join("")], { type: "text/csv" }), title(), "csv");
  };
  return el("button", { type: "button", class: "quiet", onclick: save }, "Save as CSV");
}

// saveFile downloads a file that is named after a title.
export function saveFile(blob, title, extension) {
  const download = `${title.replace(/[^\w.-]+/g, "-").slice(0, 80)}.${extension}`;
  const link = el("a", { download, href: URL.createObjectURL(blob) });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

// dailyColumns says for each column whether it has only starts of days.
export function dailyColumns(data) {
  if (Array.isArray(data)) {
    return Object.keys(data[0] ?? {}).map((name) =>
      data.every((row) => row[name] === null || isMidnight(row[name])) && data.some((row) => row[name] !== null));
  }
  const { times, lines } = data;
  return [lines.length > 0 && lines.every(({ width }) => width >= units.d) &&
    times.every((time) => windowAt(time, "1d").start === time)];
}

// isMidnight reports whether a value of SQL is the start of a day: as a local time, or in UTC if that is in use.
function isMidnight(value) {
  const match = typeof value === "string" && /^\d{4}-\d\d-\d\dT00:00:00(?:\.0+)?(Z?)$/.exec(value);
  return Boolean(match) && (match[1] === "" || zoneName() === "UTC");
}

// ofLines has a row for each time with a value, in the zone in use, and a column for each line and period.
function ofLines({ times, lines: current }) {
  const lines = current.flatMap(bothPeriods);
  const header = ["time", ...lines.map((one) => headingOf(one, one.fullName))];
  const rows = times.map((time, i) => [isoInZone(time), ...lines.map(({ allValues }) => allValues[i])]);
  return [header, ...rows.filter(([, ...values]) => values.some((value) => value !== null))];
}

function ofRows(rows) {
  const columns = Object.keys(rows[0] ?? {});
  return [columns, ...rows.map((row) => columns.map((name) => row[name]))];
}

const line = (cells) => `${cells.map(cell).join(",")}\r\n`;

// cell quotes a string, and prefixes ' to anything that a spreadsheet would run as a formula.
function cell(value) {
  if (value === null || value === undefined) return "";
  if (isNumber(value)) return String(value);
  const text = escapeControls((typeof value === "object" ? JSON.stringify(value) : String(value)).replace(/^[=+\-@\t\r]/, "'$&"));
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
