// @ts-check
// Sends the orders on standard input to RaftMetrics, and prints the total. Needs Node.js 18.
import process from "node:process";
import { createInterface } from "node:readline";

const { RAFTMETRICS_NODES, AUTH_TOKEN } = process.env;
if (!RAFTMETRICS_NODES || !AUTH_TOKEN) throw new Error("set RAFTMETRICS_NODES and AUTH_TOKEN");
const NODES = RAFTMETRICS_NODES.split(",");
const HEADERS = { Authorization: `Bearer ${AUTH_TOKEN}`, "Content-Type": "application/json" };
const BATCH_SIZE = 1000;
const ATTEMPT_MS = 30 * 1000;
const RETRY_MS = 300 * 1000;

/**
 * Makes a request once. Without a response, the status is 0.
 * @param {URL} url
 * @param {string | undefined} body
 */
async function attempt(url, body) {
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), ATTEMPT_MS);
  try {
    const method = body ? "POST" : "GET";
    const response = await fetch(url, { method, headers: HEADERS, body, signal: timeout.signal });
    const warning = response.headers.get("X-RaftMetrics-Warning");
    if (warning) console.error(`warning: ${warning}`);
    const pause = Number(response.headers.get("Retry-After")) || 1;
    return { status: response.status, text: await response.text(), pause };
  } catch (error) {
    return { status: 0, text: String((error instanceof Error && error.cause) || error), pause: 1 };
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Returns the response to a request. After a transient failure, it tries the next node.
 * @param {string} path
 * @param {unknown} [body]
 */
async function call(path, body) {
  const deadline = performance.now() + RETRY_MS;
  for (;;) {
    const [node] = NODES;
    const { status, text, pause } = await attempt(new URL(node + path), JSON.stringify(body));
    if (status >= 200 && status < 300) return JSON.parse(text);
    const namesEvents = [400, 422].includes(status) && text.includes('"errors":');
    if (namesEvents) return JSON.parse(text).error;
    const failure = `${status || ""} ${text}`.trim();
    if (status < 500 && ![0, 408, 429].includes(status)) throw new Error(failure);
    if (performance.now() + 1000 * pause > deadline) throw new Error(`giving up: ${failure}`);
    console.error(`retrying after ${node}: ${failure}`);
    if (NODES[0] === node) NODES.push(...NODES.splice(0, 1)); // Another call may have moved on already.
    await new Promise((resolve) => setTimeout(resolve, 1000 * (pause + Math.random())));
  }
}

/**
 * Stores the valid events of a batch, and returns how many others it has reported.
 * @param {object[]} batch
 * @returns {Promise<number>}
 */
async function send(batch) {
  const events = [...batch];
  let rejected = 0;
  while (events.length > 0) {
    const { code, errors = [] } = await call("/metrics", events);
    rejected += errors.length;
    if (code !== "invalid_batch") {
      // The other events are stored.
      for (const error of errors) console.error(`rejected ${error.id}: ${error.reason}`);
      break;
    }
    // Nothing is stored, so send the others again.
    for (const { index, reason } of errors.reverse()) {
      console.error(`set aside ${JSON.stringify(events.splice(index, 1)[0])}: ${reason}`);
    }
  }
  return rejected;
}

/**
 * With its own ID and time, an event counts once, however often it is sent.
 * @param {string} line
 */
function eventOf(line) {
  const order = JSON.parse(line);
  if (!Number.isSafeInteger(order.number)) throw new Error("the order's number is missing or too large");
  return {
    metric_name: "order_cents",
    id: order.number,
    timestamp: order.time,
    value: order.cents,
    tags: { customer: order.customer },
  };
}

async function main() {
  if (!NODES.every((node) => /^https?:/.test(node))) {
    throw new Error("each of RAFTMETRICS_NODES must begin with http:// or https://");
  }
  const batch = [];
  let rejected = 0;
  for await (const line of createInterface({ input: process.stdin })) {
    try {
      if (line.trim()) batch.push(eventOf(line));
    } catch (error) {
      console.error(`set aside ${line}: ${error}`);
      rejected++;
    }
    if (batch.length === BATCH_SIZE) rejected += await send(batch.splice(0));
  }
  rejected += await send(batch);
  const total = (await call("/aggregate?metric=order_cents&agg=count,sum")).aggregations;
  console.log(`${total.count} orders, ${total.sum} cents`);
  return rejected > 0 ? 1 : 0;
}

main().then(process.exit, (error) => {
  console.error(error.message);
  process.exit(1);
});
