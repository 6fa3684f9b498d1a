// Requests to the node that served this page.

const developmentToken = "local-dev-token-123"; // public: a node without AUTH_TOKEN takes it, on loopback only

// nodeURL is the address of the node's API, with the path prefix of a proxy and without a final slash.
export const nodeURL = new URL("..", location.href).href.slice(0, -1);

// Nodes below different prefixes of one origin share the storage, but not their tokens.
const tokenKey = `raftmetrics-token${nodeURL.slice(location.origin.length)}`;

export class RequestError extends Error {
  constructor(status, code, message) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

// setToken stores the token for this tab, or with stay for all tabs until forgetToken. It replaces any other.
export function setToken(token, { stay = false } = {}) {
  (stay ? sessionStorage : localStorage).removeItem(tokenKey);
  (stay ? localStorage : sessionStorage).setItem(tokenKey, token);
}

export function forgetToken() {
  for (const storage of [sessionStorage, localStorage]) storage.removeItem(tokenKey);
}

const storedToken = () => sessionStorage.getItem(tokenKey) ?? localStorage.getItem(tokenKey);
export const isSignedIn = () => storedToken() !== null;

// A sign-out in another tab must not leave data on this one's screen.
addEventListener("storage", ({ key }) => key === tokenKey && !isSignedIn() && location.reload());

function token() {
  const local = ["localhost", "127.0.0.1", "[::1]"].includes(location.hostname);
  return storedToken() ?? (local ? developmentToken : "");
}

// url returns path with parameters, which are [name, value] pairs. Empty values are omitted.
export function url(path, parameters = []) {
  const text = new URLSearchParams(parameters.filter(([, value]) => (value ?? "") !== "")).toString();
  return text === "" ? path : `${path}?${text}`;
}

let pending = 0;

// pendingRequests returns how many requests wait for their response.
export const pendingRequests = () => pending;

// request returns the decoded response, or null if it has no body. A string or file is sent as it is, others as JSON.
// It throws a RequestError unless the status is a success or equals also, and prompts for a token after a 401.
// deadline is in seconds. With raw, a successful response is not decoded: the result is { text, headers }.
// reviver is that of JSON.parse. The rows of /sql get their header's warnings as a property, like a result of PromQL.
export async function request(path, options = {}) {
  const { signal, also, raw = false, deadline = deadlineOf(path) } = options;
  const expiry = AbortSignal.timeout(deadline * 1000);
  let response;
  let text;
  pending++;
  try {
    response = await send(path, { ...options, signal: signal ? AbortSignal.any([signal, expiry]) : expiry });
    text = await response.text();
  } catch (failure) {
    if (signal?.aborted || failure instanceof RequestError) throw failure;
    if (expiry.aborted) throw new RequestError(0, "timeout", `This node has not responded in ${deadline} seconds.`);
    throw new RequestError(0, "unreachable", "This node is unreachable. It may be restarting.");
  } finally {
    pending--;
  }
  if (!response.ok && response.status !== also) throw failureOf(response, text);
  if (raw) return { text, headers: response.headers };
  try {
    const result = text === "" ? null : JSON.parse(text, options.reviver);
    const warning = Array.isArray(result) && response.headers.get("X-RaftMetrics-Warning");
    if (warning) result.warnings = [warning];
    return result;
  } catch {
    throw failureOf(response, text);
  }
}

// deadlineOf outlasts the node's own deadline, whose error says more: a minute, or for queries what the operator set.
const deadlineOf = (path) => (/^\/(aggregate|samples|sql|api\/v1\/query)/.test(path) ? 900 : 70);

let scopes = null; // of the token, as the last health report has named them

// lacksScope reports whether the token is known to lack a scope.
export const lacksScope = (scope) => scopes !== null && !scopes.split(",").some((s) => s === scope || s === "admin");

let restrictedScopes = []; // those with a selector, likewise

// readsSomeSeries reports whether the token is known to read only the series of a selector, as a customer's does.
export const readsSomeSeries = () => restrictedScopes.includes("read");

// lacksAlerts reports whether the token is known to read some series, but no alerts.
export const lacksAlerts = () => readsSomeSeries() && lacksScope("alerts");

// isUnusedMetric reports whether a query failed only because its metric has no series that a restricted token may read.
// That is no mistake: a dashboard is shared with customers who have not used all that it shows.
export const isUnusedMetric = (failure) => readsSomeSeries() && failure?.code === "metric_not_found";

// send is the only function that sends the token.
async function send(path, { method = "GET", body, signal }) {
  if (hasDotSegment(path)) {
    const message = 'Browsers and proxies take "." and ".." in a name for directories. Use curl --path-as-is.';
    throw new RequestError(0, "unsafe_name", message);
  }
  const headers = { Authorization: `Bearer ${token()}` };
  if (typeof body === "object") headers["Content-Type"] = "application/json";
  const [target, content] = asForm(path) ?? [path, { method, body: textOf(body) }];
  const response = await fetch(nodeURL + target, { ...content, signal, headers, redirect: "manual" });
  if (response.type === "opaqueredirect") {
    throw new RequestError(0, "redirected", "A proxy redirected the request, perhaps to its login. Reload the page.");
  }
  if (path === "/health") noteScopes(response);
  if (response.status === 401) {
    document.dispatchEvent(new Event("token-wanted"));
    throw new RequestError(401, "unauthenticated", "A valid token is required. Enter one with the key button above.");
  }
  return response;
}

// noteScopes keeps the known scopes during an outage, in which a proxy responds in place of the node.
function noteScopes({ status, headers }) {
  if (status >= 500 && !headers.has("X-RaftMetrics-Scopes")) return;
  scopes = headers.get("X-RaftMetrics-Scopes");
  restrictedScopes = headers.get("X-RaftMetrics-Restricted-Scopes")?.split(",") ?? [];
}

const pathLengthMax = 4000; // proxies commonly accept 8 KiB for all headers

// asForm moves the parameters of a long query, such as one that lists all hosts, into the body.
function asForm(path) {
  const [, target, parameters] = /^(\/api\/v1\/(?:query|query_range|analyze_query|series))\?(.*)$/.exec(path) ?? [];
  if (target === undefined || path.length <= pathLengthMax) return undefined;
  return [target, { method: "POST", body: new URLSearchParams(parameters) }];
}

// hasDotSegment finds a path that could leave the node's prefix. Browsers resolve "..", also as %2e%2e, and nginx
// decodes %2F before it does so.
function hasDotSegment(path) {
  return path.split("?")[0].split(/[/\\]|%2f|%5c/i).some((segment) => /^(\.|%2e){1,2}$/i.test(segment));
}

function textOf(body) {
  return typeof body === "object" && !(body instanceof Blob) ? JSON.stringify(body) : body;
}

// failureOf reads an error of the native API, of Prometheus' (at the top level) or of Alertmanager's (a string).
function failureOf({ status, statusText }, text) {
  let result;
  try {
    result = JSON.parse(text);
  } catch {
    const line = `${status} ${statusText}`.trim();
    return new RequestError(status, "no_json", `The response (${line}) is not JSON. It may come from a proxy.`);
  }
  const error = result?.error ?? result;
  const message = typeof error === "string" ? error : error?.message;
  return new RequestError(status, error?.code ?? result?.code ?? "error", message ?? `${status} ${statusText}`);
}

const clockTrusted = 5000; // the tolerated skew between this browser's clock and the cluster's, in milliseconds
let behind = 0; // the offset from this browser's clock to the cluster's

// now returns the cluster's time in milliseconds since 1970, or that of this browser until health has found it wrong.
export const now = () => Date.now() + behind;

// health returns the node's health report, also while it rejects requests.
export async function health(options) {
  const sentAt = Date.now();
  const result = await request("/health", { ...options, also: 503 });
  if (result?.status === undefined) throw failureOf({ status: 503, statusText: "" }, JSON.stringify(result));
  const at = Date.parse(result.time);
  const off = at - Math.max(sentAt, Math.min(at, Date.now())); // a busy page reads the response late
  if (Math.abs(off) <= clockTrusted) behind = 0;
  else if (Math.abs(off - behind) > clockTrusted) behind = off;
  return result;
}

// download saves a response as a file, once all of it has arrived.
export async function download(path, name, signal) {
  const link = document.createElement("a");
  try {
    const response = await send(path, { signal });
    if (!response.ok) throw failureOf(response, await response.text());
    link.href = URL.createObjectURL(await response.blob());
  } catch (failure) {
    if (signal?.aborted || failure instanceof RequestError) throw failure;
    throw new RequestError(0, "incomplete", "The download broke off, and nothing was saved. Try again, or use curl.");
  }
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

// curl returns the command that sends the same request from a shell, with the token in $TOKEN.
export function curl(path, { method = "GET", body } = {}) {
  const parts = ["curl"];
  if (method !== "GET" && !(method === "POST" && body !== undefined)) parts.push("-X", method);
  if (hasDotSegment(path)) parts.push("--path-as-is");
  parts.push(`-H "Authorization: Bearer $TOKEN"`, quote(nodeURL + path));
  if (typeof body === "object") parts.push("-H 'Content-Type: application/json'");
  if (body !== undefined) parts.push("-d", quote(textOf(body)));
  return parts.join(" ");
}

// quote makes text one word of a shell command.
export function quote(text) {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
