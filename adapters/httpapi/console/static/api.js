// Requests to the node that served this page.

const developmentToken = "local-dev-token-123"; // public: a node without AUTH_TOKEN takes it, on loopback only
const tokenKey = "raftmetrics-token";

export class RequestError extends Error {
  constructor(status, code, message) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

export function setToken(token) {
  sessionStorage.setItem(tokenKey, token);
}

function token() {
  const local = ["localhost", "127.0.0.1", "[::1]"].includes(location.hostname);
  return sessionStorage.getItem(tokenKey) ?? (local ? developmentToken : "");
}

// url returns path with parameters, which are [name, value] pairs. Empty values are omitted.
export function url(path, parameters = []) {
  const query = new URLSearchParams(parameters.filter(([, value]) => value !== "" && value !== null && value !== undefined));
  const text = query.toString();
  return text === "" ? path : `${path}?${text}`;
}

// request returns the decoded response, or null if it has no body. A string body is sent as it is, any other as JSON.
// It throws a RequestError unless the status is a success or equals also, and prompts for a token after a 401.
export async function request(path, { method = "GET", body, signal, also } = {}) {
  let response;
  try {
    response = await fetch(path, {
      method, signal, body: textOf(body),
      headers: { Authorization: `Bearer ${token()}`, ...(typeof body === "object" ? { "Content-Type": "application/json" } : {}) },
    });
  } catch (failure) {
    if (failure.name === "AbortError") throw failure;
    throw new RequestError(0, "unreachable", "This node is unreachable. It may be restarting.");
  }
  if (response.status === 401) {
    document.dispatchEvent(new Event("token-wanted"));
    throw new RequestError(401, "unauthenticated", "This node requires a valid token. Use the key button above to enter one.");
  }
  const text = await response.text();
  let result = null;
  try {
    result = text === "" ? null : JSON.parse(text);
  } catch {
    throw new RequestError(response.status, "no_json", `The response is not JSON: ${text.slice(0, 200)}`);
  }
  if (!response.ok && response.status !== also) throw new RequestError(response.status, ...reason(result, response));
  return result;
}

function textOf(body) {
  return typeof body === "object" ? JSON.stringify(body) : body;
}

// reason returns the code and the message of an error. The Prometheus API has both at the top level.
function reason(result, response) {
  const { error, code = "error" } = result ?? {};
  return typeof error === "string" ? [code, error] : [error?.code ?? code, error?.message ?? response.statusText];
}

const clockTrusted = 5000; // the tolerated skew between this browser's clock and the cluster's, in milliseconds
let behind = 0; // the offset from this browser's clock to the cluster's

// now returns the cluster's time in milliseconds since 1970, or that of this browser until health has found it wrong.
export const now = () => Date.now() + behind;

// health returns the node's health report, also while it rejects requests.
export async function health(signal) {
  const sentAt = Date.now();
  const result = await request("/health", { signal, also: 503 });
  const at = Date.parse(result.time);
  const off = at - Math.max(sentAt, Math.min(at, Date.now())); // a busy page reads the response late
  if (Math.abs(off) <= clockTrusted) behind = 0;
  else if (Math.abs(off - behind) > clockTrusted) behind = off;
  return result;
}

// download saves a response as a file. The browser shows its progress.
export async function download(path, name) {
  const response = await fetch(path, { headers: { Authorization: `Bearer ${token()}` } });
  if (!response.ok) throw new RequestError(response.status, ...reason(await response.json(), response));
  const link = document.createElement("a");
  link.href = URL.createObjectURL(await response.blob());
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

// curl returns the command that sends the same request from a shell, with the token in $TOKEN.
export function curl(path, { method = "GET", body } = {}) {
  const parts = ["curl"];
  if (method !== "GET" && !(method === "POST" && body !== undefined)) parts.push("-X", method);
  parts.push(`-H "Authorization: Bearer $TOKEN"`, quote(location.origin + path));
  if (typeof body === "object") parts.push("-H 'Content-Type: application/json'");
  if (body !== undefined) parts.push("-d", quote(textOf(body)));
  return parts.join(" ");
}

function quote(text) {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
