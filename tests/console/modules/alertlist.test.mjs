import assert from "node:assert/strict";
import test from "node:test";

import { waitText } from "../../../adapters/httpapi/console/static/alerts/alertlist.js";
import { useZone } from "../../../adapters/httpapi/console/static/base/zone.js";

useZone("UTC");

test("a postponed rule group says what it waits for", () => {
  assert.equal(waitText({ file: "api/slo", group: "records" }), "waits for the group records in api/slo to catch up");
  assert.match(waitText({ selector: 'heat{dc="a"}', deadline: "2025-09-01T12:02:00Z" }),
    /^waits for the senders of heat\{dc="a"\} to return after an outage, until .*12:02:00 at the latest$/);
});
