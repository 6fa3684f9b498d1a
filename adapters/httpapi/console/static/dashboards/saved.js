// Reads and changes the dashboards that are stored in the cluster.

import { request } from "../base/api.js";

const attemptsMax = 3; // if others change the dashboard concurrently

// dashboardPath returns the path of a dashboard in the API.
export const dashboardPath = (name) => `/dashboards/${encodeURIComponent(name)}`;

// dashboardAddress returns the address of a dashboard in the console.
export const dashboardAddress = (name) => `#/dashboards?${new URLSearchParams({ name })}`;

// savedDashboards returns all of them, sorted by name.
export const savedDashboards = async (signal) => (await request("/dashboards", { signal })).dashboards;

/**
 * savedDashboard returns one of them, or undefined if there is none of this name.
 * @param {string} name
 * @param {AbortSignal} [signal]
 */
export const savedDashboard = (name, signal) => request(dashboardPath(name), { signal }).catch((failure) => {
  if (failure.code === "document_unknown") return undefined;
  throw failure;
});

// updateDashboard applies edit to the latest revision of a dashboard, and returns what was stored. edit receives an
// empty dashboard of revision 0 if there is none, and returns the fields to replace, such as charts or variables. It runs
// again after a conflict, and throws if its change no longer applies.
export async function updateDashboard(name, edit) {
  for (let attempt = 1; ; attempt++) {
    const latest = (await savedDashboard(name)) ?? { name, revision: 0, charts: [] };
    const body = { revision: latest.revision, imported: latest.imported, charts: latest.charts, ...edit(latest) };
    body.version = latest.version; // A node of release 7f282547 needs it to remove some settings from a chart.
    try {
      return await request(dashboardPath(name), { method: "PUT", body });
    } catch (failure) {
      if (failure.code !== "document_changed" || attempt === attemptsMax) throw failure;
    }
  }
}

// saveAs stores a dashboard under a name that is not in use.
export function saveAs(name, { charts = [], variables, markers, shared_with, omitted, imported }) {
  return updateDashboard(name, ({ revision }) => {
    if (revision !== 0) throw new Error("A dashboard with this name exists. Choose another name.");
    return { charts, variables, markers, shared_with, omitted, imported };
  });
}

// renameDashboard deletes the original only after its copy is stored, so a failure leaves both.
export async function renameDashboard(from, to) {
  if (from === to) return;
  const original = await request(dashboardPath(from));
  await saveAs(to, original);
  try {
    const { revision } = await request(dashboardPath(from));
    if (revision !== original.revision) throw new Error("Somebody else has just changed it.");
    await request(dashboardPath(from), { method: "DELETE" });
  } catch (failure) {
    if (failure.code === "document_unknown") return;
    throw new Error(`It is saved as “${to}”, but “${from}” may still exist. ${failure.message}`);
  }
}

// sameChart reports whether two saved charts are equal. Charts have no other identity.
export const sameChart = (a, b) => a?.title === b.title && a.questions === b.questions && sameRow(a, b);

// rowOf returns the fields that put a chart into a row.
export const rowOf = ({ row, row_collapsed, row_repeat }) => ({ row, row_collapsed, row_repeat });

export const sameRow = (a, b) => Object.entries(rowOf(a)).every(([name, value]) => b[name] === value);

// indexOfChart returns where a chart that was at index is now, or -1 if somebody changed or removed it.
export function indexOfChart(charts, chart, index) {
  return sameChart(charts[index], chart) ? index : charts.findIndex((other) => sameChart(other, chart));
}
