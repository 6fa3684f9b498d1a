// The time zone in which the console shows and reads times.

export const localZone = Intl.DateTimeFormat().resolvedOptions().timeZone;
const savedAs = "raftmetrics-zone";
export const zones = () => Intl.supportedValuesOf("timeZone").filter((name) => name !== "UTC");

let name = localZone;
let clock = clockIn(name);

// useZone sets the zone: "local" for this browser's, "UTC", or a name such as Europe/Rome. It returns false for others.
export function useZone(wanted) {
  const next = wanted === "local" ? localZone : wanted;
  try {
    if (next !== name) [clock, name] = [clockIn(next), next];
    return true;
  } catch {
    return false;
  }
}

// isZone reports whether useZone accepts a name.
export function isZone(wanted) {
  try {
    return wanted === "local" || Boolean(clockIn(wanted));
  } catch {
    return false;
  }
}

// zoneName returns the name of the zone in use.
export const zoneName = () => (/^(Etc\/)?(UTC|GMT)$/.test(name) ? "UTC" : name);

// preferredZone is what was chosen last in this browser.
export const preferredZone = () => localStorage.getItem(savedAs) ?? "local";
export const preferZone = (wanted) => localStorage.setItem(savedAs, wanted);

function clockIn(timeZone) {
  return new Intl.DateTimeFormat("en", {
    timeZone, hourCycle: "h23", year: "numeric", month: "numeric", day: "numeric", hour: "numeric", minute: "numeric", second: "numeric",
  });
}

// writer returns a function that writes milliseconds since 1970 in the zone in use, in the words of the browser's language.
export function writer(options) {
  let [format, of] = [null, null];
  return (ms) => {
    if (of !== name) [format, of] = [new Intl.DateTimeFormat(undefined, { ...options, timeZone: name }), name];
    return format.format(ms);
  };
}

// shownAt returns what clocks show at ms, as if it were UTC.
export function shownAt(ms) {
  const part = Object.fromEntries(clock.formatToParts(ms).map(({ type, value }) => [type, Number(value)]));
  const second = 1000;
  return Date.UTC(part.year, part.month - 1, part.day, part.hour, part.minute, part.second) + (((ms % second) + second) % second);
}

// isoInZone writes a time as RFC 3339, with the offset of the zone in use.
export function isoInZone(ms) {
  const minute = 60e3;
  const offset = Math.round((shownAt(ms) - ms) / minute) * minute;
  const suffix = (offset < 0 ? "-" : "+") + new Date(Math.abs(offset)).toISOString().slice(11, 16);
  return new Date(ms + offset).toISOString().replace("Z", offset === 0 ? "Z" : suffix);
}

// whenShown returns when clocks show that, the first time if they do twice.
export function whenShown(shown) {
  const day = 86400e3;
  const times = [-day, day].map((near) => shown - (shownAt(shown + near) - shown - near));
  return times.sort((a, b) => a - b).find((ms) => shownAt(ms) === shown) ?? times[1];
}
