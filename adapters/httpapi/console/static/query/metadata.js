// The types and help texts of metrics.

import { request, url } from "../base/api.js";

// familyOf returns the name under which a part of a histogram, a summary or a counter may be described.
const familyOf = (name) => name.replace(/_(bucket|count|sum|total|created|info)$/, "");

// fetchMetadata returns a function from a metric's name to its { type, help }, which are empty if unknown. With only,
// it fetches those of that metric alone.
export async function fetchMetadata(signal, only) {
  const names = new Set(only === undefined ? [null] : [only, familyOf(only)]);
  const responses = await Promise.all([...names].map((name) =>
    request(url("/api/v1/metadata", [["metric", name]]), { signal })));
  const known = new Map(responses.flatMap(({ data }) => Object.entries(data)));
  return (name) => {
    const [{ type = "", help = "" }] = known.get(name) ?? known.get(familyOf(name)) ?? [{}];
    return { type: type === "unknown" ? "" : type, help };
  };
}
