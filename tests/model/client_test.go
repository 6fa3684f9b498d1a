package model

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

// excusedMax is how long a client waits for a request that a fault may block.
const excusedMax = 5 * time.Second

// errNotYet marks a state that is allowed for a while.
var errNotYet = errors.New("still")

// reach says what a request depends on.
type reach bool

const (
	local    reach = false // a quorum
	archived reach = true  // a quorum and the object store
)

// request is one attempt through one node.
type request func(ctx context.Context, c *node.Client) error

// isTransient reports whether the documentation tells a client to try again.
func isTransient(err error) bool {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode() != 2 // A command has one code for all failures but those of usage and panics.
	}
	_, isNetwork := errors.AsType[net.Error](err)
	return isNetwork || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, errNotYet) ||
		hasStatus(err, http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
			http.StatusInsufficientStorage)
}

func hasStatus(err error, statuses ...int) bool {
	e, ok := errors.AsType[*node.StatusError](err)
	return ok && slices.Contains(statuses, e.Status)
}

func mentions(err error, text string) bool { return err != nil && strings.Contains(err.Error(), text) }

// gateway returns the node for the next request.
func (w *world) gateway() *fleet.Node {
	nodes := w.gateways()
	w.turn++
	return nodes[w.turn%len(nodes)]
}

// isExcused reports whether the current faults allow a request to fail.
func (w *world) isExcused(r reach) bool {
	if r == local {
		return w.mayLackQuorum()
	}
	return w.isDown(theStore) || len(w.timelyNodes()) == 0 // The fence of the archive is an entry of the meta group.
}

// await repeats a request while it fails transiently, for the product's documented delay and -patience.
func (w *world) await(delay time.Duration, do request) error {
	return retry(w.ctx, delay+*patienceFlag, func(ctx context.Context) error {
		err := do(ctx, w.gateway().Client)
		w.progress.attempted(err)
		if isTransient(err) {
			return cmp.Or(w.checkProcesses(), err)
		}
		return err
	})
}

func retry(ctx context.Context, limit time.Duration, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	began := time.Now()
	var last error
	for pause := 20 * time.Millisecond; ; pause = min(pause*3/2, 2*time.Second) {
		err := do(ctx)
		if !isTransient(err) {
			return err
		}
		if ctx.Err() == nil || last == nil {
			last = err
		}
		if fleet.Pause(ctx, pause) != nil {
			return fmt.Errorf("after %v: %s", time.Since(began).Round(time.Second), last.Error()) // no longer transient
		}
	}
}

// attempt sends a request that may fail.
func (w *world) attempt(n *fleet.Node, do request) error {
	ctx, cancel := context.WithTimeout(w.ctx, excusedMax)
	defer cancel()
	return do(ctx, n.Client)
}

// change repeats an idempotent request until its outcome is known. If a fault rightly blocks it, all faults end first.
func (w *world) change(r reach, do request) error {
	if w.isExcused(r) || w.mayRejectWrites() {
		if err := w.attempt(w.gateway(), do); !isTransient(err) {
			return err
		}
		if err := w.heal(); err != nil {
			return err
		}
	}
	return w.await(0, do)
}

// read runs a query that checks its result. It may fail transiently if a fault blocks it or hits its node.
func (w *world) read(r reach, do request) error {
	n := pick(w, w.Nodes...)
	if !w.isExcused(r) && (slices.Contains(w.gateways(), n) || w.oneIn(2)) {
		return w.await(0, do)
	}
	w.notef("through %s", n.Name)
	if err := w.attempt(n, do); !isTransient(err) {
		return err
	}
	w.notef("(unavailable)")
	return nil
}

// send returns the body of a successful response.
func send(ctx context.Context, c *node.Client, method, path, body string, header ...string) (string, error) {
	response, err := c.Do(ctx, method, path, body, header...)
	if err == nil && response.Status >= http.StatusMultipleChoices {
		err = &node.StatusError{Request: method + " " + path, Response: response}
	}
	return response.Body, err
}

// call is an HTTP request whose response matters only by its status.
func call(method, path, body string, header ...string) request {
	return func(ctx context.Context, c *node.Client) error {
		_, err := send(ctx, c, method, path, body, header...)
		return err
	}
}

// command is a request by the command line.
func command(args ...string) request { return commandWith(nil, args...) }

func commandWith(environment []string, args ...string) request {
	return func(ctx context.Context, c *node.Client) error {
		cmd := exec.CommandContext(ctx, nodetest.Binary(), args...)
		cmd.Env = append([]string{"RAFTMETRICS_SERVER=" + c.URL(), "AUTH_TOKEN=" + node.Token}, environment...)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %w: %s", args, err, out)
		}
		return nil
	}
}
