"""Sends the orders on standard input to RaftMetrics, and prints the total. Needs Python 3.9."""
import http.client
import itertools
import json
import os
import random
import sys
import time
import urllib.error
import urllib.request
from typing import Any

NODES = os.environ["RAFTMETRICS_NODES"].split(",")
HEADERS = {"Authorization": "Bearer " + os.environ["AUTH_TOKEN"], "Content-Type": "application/json"}
BATCH_SIZE = 1000
ATTEMPT_SECONDS = 30
RETRY_SECONDS = 300


def call(path: str, body: Any = None) -> Any:
    """Returns the response to a request. After a transient failure, it tries the next node."""
    data = None if body is None else json.dumps(body).encode()
    deadline = time.monotonic() + RETRY_SECONDS
    while True:
        pause = 1
        try:
            try:
                request = urllib.request.Request(NODES[0] + path, data, HEADERS)
                response = urllib.request.urlopen(request, timeout=ATTEMPT_SECONDS)
            except urllib.error.HTTPError as error_response:
                response = error_response
            with response:
                status, text = response.status, response.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            failure = str(error)
        else:
            for warning in response.headers.get_all("X-RaftMetrics-Warning", []):
                print(f"warning: {warning}", file=sys.stderr)
            if status < 300:
                return json.loads(text)
            if status in (400, 422) and '"errors":' in text:  # It names the events that are at fault.
                return json.loads(text)["error"]
            failure = f"{status} {text.strip()}"
            if status < 500 and status not in (408, 429):
                raise RuntimeError(failure)
            if response.headers.get("Retry-After", "").isdigit():
                pause = int(response.headers["Retry-After"])
        if time.monotonic() + pause > deadline:
            raise RuntimeError(f"giving up: {failure}")
        print(f"retrying after {NODES[0]}: {failure}", file=sys.stderr)
        NODES.append(NODES.pop(0))
        time.sleep(pause + random.random())


def send(events: list[dict[str, Any]]) -> int:
    """Stores the valid events of a batch, and returns how many others it has reported."""
    events = json.loads(json.dumps(events), parse_constant=str)  # NaN would invalidate the JSON of the whole batch.
    rejected = 0
    while events:
        response = call("/metrics", events)
        errors = response.get("errors", [])
        rejected += len(errors)
        if response.get("code") != "invalid_batch":  # The other events are stored.
            for error in errors:
                print(f"rejected {error['id']}: {error['reason']}", file=sys.stderr)
            break
        for error in reversed(errors):  # Nothing is stored, so send the others again.
            print(f"set aside {json.dumps(events.pop(error['index']))}: {error['reason']}", file=sys.stderr)
    return rejected


def event_of(line: str) -> dict[str, Any]:
    """With its own ID and time, an event counts once, however often it is sent."""
    order = json.loads(line)
    if order["number"] is None:
        raise ValueError("the order has no number")
    return {
        "metric_name": "order_cents",
        "id": order["number"],
        "timestamp": order["time"],
        "value": order["cents"],
        "tags": {"customer": order["customer"]},
    }


def main() -> int:
    if not all(node.startswith(("http://", "https://")) for node in NODES):
        raise RuntimeError("each of RAFTMETRICS_NODES must begin with http:// or https://")
    # A line that is not UTF-8 must not end the input. The node names its event as invalid.
    lines = filter(None, (line.decode(errors="surrogateescape").strip() for line in sys.stdin.buffer))
    rejected = 0
    while batch := list(itertools.islice(lines, BATCH_SIZE)):
        events = []
        for line in batch:
            try:
                events.append(event_of(line))
            except (KeyError, TypeError, ValueError) as error:
                print(f"set aside {line}: {error!r}", file=sys.stderr)
                rejected += 1
        rejected += send(events)
    total = call("/aggregate?metric=order_cents&agg=count,sum")["aggregations"]
    print(f"{total['count']} orders, {total['sum']} cents")
    return 1 if rejected else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except RuntimeError as reason:
        sys.exit(str(reason))
