// Reads and changes the rule files that are managed through the API. A place is { file, group }, with the file's name
// as in /rules.

import { request } from "../base/api.js";
import { units } from "../base/format.js";
import { parseDuration } from "../promql/ruleexpr.js";

export const apiFolder = "api/"; // before the names of these files in /api/v1/rules

export const defaultPlace = { file: "console", group: "default" };

export const nameOf = (rule) => rule.alert ?? rule.record;
export const samePlace = (a, b) => a.file === b.file && a.group === b.group;

const pathOf = (file) => `/rules/${encodeURIComponent(file)}`;

// fetchGroups returns the groups of a file as it defines them.
export async function fetchGroups(file, signal) {
  return (await request(`${pathOf(file)}/groups`, { signal, also: 404 })).groups ?? [];
}

// fetchGroup returns one of them, or undefined.
export async function fetchGroup({ file, group }, signal) {
  return (await fetchGroups(file, signal)).find(({ name }) => name === group);
}

// scheduleOf returns the interval and the query offset of such a group, in milliseconds.
export function scheduleOf(group) {
  const interval = parseDuration(group?.interval);
  return { interval: interval === 0 ? units.m : interval, queryOffset: parseDuration(group?.query_offset) };
}

// fetchStored returns { place, rule, nth, total } for the nth of the total rules with a name, or undefined.
export async function fetchStored(place, name, nth, signal) {
  const group = await fetchGroup(place, signal);
  const named = group?.rules.filter((rule) => nameOf(rule) === name) ?? [];
  return named[nth] && { place, rule: named[nth], nth, total: named.length };
}

// fetchAgain returns the present version of a stored rule, or undefined. If a rule of the same name has come or gone,
// its position may be that of another one.
export async function fetchAgain({ place, rule, nth, total }, signal) {
  const current = await fetchStored(place, nameOf(rule), nth, signal);
  return current?.total === total ? current : undefined;
}

// edit takes no signal: leaving the page must not interrupt a move.
async function edit({ file, group, interval }, change) {
  await request(`${pathOf(file)}/edit`, { method: "POST", body: { group, interval, ...change } });
  document.dispatchEvent(new Event("status-changed"));
}

export const removeRule = (stored) => edit(stored.place, { old: stored.rule });

// saveRule stores a rule in place of stored, which is undefined for a new one. It fails with the code rule_changed if
// somebody has changed that. A rule that moves is added before it is removed, so that a failure cannot lose it.
export async function saveRule(stored, place, rule) {
  if (stored === undefined || samePlace(stored.place, place)) return edit(place, { old: stored?.rule, new: rule });
  await edit(stored.place, { old: stored.rule, new: stored.rule }); // fails early if it has changed
  await edit(place, { new: rule });
  try {
    await removeRule(stored);
  } catch (failure) {
    const state = `The rule is saved in ${place.group}, but may still be in ${stored.place.group}, too`;
    throw new Error(`${state}: ${failure.message}`);
  }
}

// fieldsOf returns the fields of a rule that are set, by names such as expr and labels.severity.
export function fieldsOf({ labels = {}, annotations = {}, ...rest }) {
  const within = (prefix, values) => Object.entries(values).map(([name, value]) => [`${prefix}.${name}`, value]);
  const set = Object.entries(rest).filter(([, value]) => value !== "");
  return new Map([...set, ...within("labels", labels), ...within("annotations", annotations)]);
}

// differences returns the names of the fields in which two rules differ.
export function differences(a, b) {
  const [ofA, ofB] = [fieldsOf(a), fieldsOf(b)];
  return [...new Set([...ofA.keys(), ...ofB.keys()])].filter((name) => ofA.get(name) !== ofB.get(name));
}
