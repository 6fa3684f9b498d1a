// @ts-check
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";

import { builtIn } from "../../../adapters/httpapi/console/static/dashboards/builtin.js";
import { parameterNames, unreadableIn } from "../../../adapters/httpapi/console/static/query/unreadable.js";

const cases = readFileSync("../../../adapters/format/chartparams/testdata/checks.txt", "utf8").trim().split("\n")
  .filter((line) => !line.startsWith("#")).map((line) => line.split(" "));

/** @param {string} search */
const objectionsTo = (search) => Object.values(unreadableIn(search)).flat();

test("the console objects to what the import warns of", () => {
  for (const [word, search] of cases) {
    const found = objectionsTo(search);
    assert.deepEqual(found.map((text) => text.includes(word)), word === "-" ? [] : [true], `${search}: ${found}`);
  }
});

test("the import knows every parameter", () => {
  const valid = new URLSearchParams(cases.flatMap(([word, search]) => (word === "-" ? search : [])).join("&"));
  assert.deepEqual(parameterNames.filter((name) => !valid.has(name)), []);
});

test("built-in dashboards are readable", () => {
  assert.deepEqual(builtIn.flatMap(({ charts }) => charts.flatMap(({ questions }) => objectionsTo(questions))), []);
});
