import assert from "node:assert/strict";
import test from "node:test";

import { Conflict, describe, record, reverted } from "../../../adapters/httpapi/console/static/dashboards/undo.js";
import { seeded } from "./random.mjs";

// Each letter is a panel.
const board = (titles) => ({ charts: [...titles].map((title) => ({ title, questions: "metric=m" })) });
const editOf = (before, after) => ({ before: board(before), after: board(after) });
const undone = (edit, latest) => reverted(edit, board(latest)).charts.map(({ title }) => title).join("");

test("undoing keeps what others have changed", () => {
  const f = (before, after, latest, want) => assert.equal(undone(editOf(before, after), latest), want);
  f("abc", "ac", "xacy", "xabcy");
  f("abc", "ac", "Ac", "Abc");
  f("abc", "abcd", "xbcdy", "xbcy");
  f("abc", "aBc", "cB", "cb");
  f("abc", "bac", "xbaC", "xabC");
  const edit = { before: board("a"), after: { ...board("a"), markers: "deploy" } };
  assert.deepEqual(reverted(edit, { ...board("x"), markers: "deploy", shared_with: ["acme"] }),
    { ...board("x"), markers: "" });
  assert.throws(() => reverted(edit, { ...board("a"), markers: "release" }), Conflict);
});

test("an edit whose result somebody has changed is not undone", () => {
  const f = (before, after, latest) => assert.throws(() => undone(editOf(before, after), latest), Conflict);
  f("abc", "aBc", "aXc");
  f("abc", "aBc", "ac");
  f("a", "ab", "aB");
  f("a", "aa", "a");
});

test("undoing all edits in turn passes through each earlier state", (t) => {
  const { random, any } = seeded(t);
  for (let round = 0; round < 200; round++) {
    const steps = [];
    let titles = "ab";
    for (let i = 0; i < 12; i++) {
      const at = random(titles.length + 1);
      const next = titles.slice(0, at) + any("", "a", "b", "c", "ba") + titles.slice(at + random(3));
      record(steps, editOf(titles, next));
      titles = next;
    }
    for (const step of steps.reverse()) {
      assert.match(describe(step), /^the /);
      titles = undone(step, titles);
      assert.deepEqual(board(titles), step.before);
    }
    assert.equal(titles, "ab");
  }
});
