import assert from "node:assert/strict";
import test from "node:test";

import { useZone } from "../../../adapters/httpapi/console/static/base/zone.js";
import { read, windowOf } from "../../../adapters/httpapi/console/static/query/query.js";
import { sourceOf } from "../../../adapters/httpapi/console/static/query/sources/source.js";

useZone("UTC");

const scraped = (link, seconds) => ({ ...read(link), spacing: { interval: 1000 * seconds, regular: true } });

test("the requests of a link follow from it and from its spacing", () => {
  globalThis.innerWidth = 1366;
  const f = (link, seconds, want) => {
    const query = scraped(`from=2025-09-01T00:00:00.000Z&to=2025-09-01T01:00:00.000Z&${link}`, seconds);
    const [{ path, body = "" }] = sourceOf(query).requests(query);
    assert.equal(decodeURIComponent(path).split(/&(start|from|time)=/)[0] + body, want);
  };
  f("metric=m&agg=sum", 15, "/aggregate?metric=m&agg=sum,count&window=15s&fill=null");
  f("metric=m&agg=sum", 60, "/aggregate?metric=m&agg=sum,count&window=1m&fill=null");
  f("metric=m&by=host&view=table", 15, "/aggregate?metric=m&agg=avg&group_by=host&top=10000");
  f("metric=m&agg=series_sum", 15, "/api/v1/query_range?query=sum(m)");
  f("metric=m&agg=series_sum", 600, "/api/v1/query_range?query=sum(last_over_time(m[15m]))");
  f("mode=promql&promql=rate(m[$__rate_interval])", 15, "/api/v1/query_range?query=rate(m[1m])");
  f("mode=promql&promql=rate(m[$__rate_interval])&view=stat", 60, "/api/v1/query?query=rate(m[4m])");
  f("mode=sql&sql= SELECT $window", 60, "/sql SELECT INTERVAL 60 SECOND");
});

test("a panel keeps its minimum step on any screen, unless its range or its samples need a longer one", () => {
  const f = (link, want) =>
    assert.equal(windowOf(scraped(`mode=promql&promql=increase(m[$__interval])&${link}`, 60)), want);
  for (const width of [390, 1366]) {
    globalThis.innerWidth = width;
    f("step=1h&span=1h", "1h");
    f("step=1h&span=30d", "1h");
    f("step=1h&span=30d&style=bars", "1h");
    f("step=3h&span=90d&style=bars", "3h");
    f("step=1h&span=90d&style=bars", "1d");
    f("step=15s&span=1h", "2m");
    f("step=1m&span=6h", "2m"); // an increase needs two samples, and a sum only one
    assert.equal(windowOf(scraped("mode=promql&promql=sum_over_time(m[$__interval])&step=1m&span=12h", 60)), "1m");
    f("step=1h&span=30d&window=1d", "1d");
  }
});
