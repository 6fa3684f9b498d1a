import assert from "node:assert/strict";
import test from "node:test";

import { isSignedIn, setToken } from "../../../adapters/httpapi/console/static/base/api.js";

test("a new tab does not get a token that has been replaced", () => {
  setToken("admin", { stay: true });
  sessionStorage.clear();
  assert.ok(isSignedIn());
  setToken("reader");
  assert.ok(isSignedIn());
  sessionStorage.clear();
  assert.ok(!isSignedIn());
});
