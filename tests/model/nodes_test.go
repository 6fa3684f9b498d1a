package model

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
)

const replicas = 3

// hasEveryShard reports whether a node has a replica of each shard. Beside three workers, a control node has none.
func (w *world) hasEveryShard(n *fleet.Node) bool {
	return len(w.Nodes) <= replicas || n.Role == "worker"
}

func (w *world) launch(nodes ...*fleet.Node) {
	var workers []string
	for _, n := range w.Nodes[1:] {
		workers = append(workers, n.Peers)
	}
	w.Nodes[0].Environment = append(w.Nodes[0].Environment, "WORKER_HOSTS="+strings.Join(workers, ","))
	for _, n := range nodes {
		must(w.t, n.Launch(w.ctx))
	}
}

// start launches nodes. As behind a load balancer, each gets a write as soon as it is ready.
func (w *world) start(nodes ...*fleet.Node) error {
	w.launch(nodes...)
	ctx, cancel := context.WithTimeout(w.ctx, *patienceFlag)
	defer cancel()
	for _, n := range nodes {
		if err := n.Process.AwaitReady(ctx); err != nil {
			return fmt.Errorf("start %s: %w", n.Name, err)
		}
		if err := w.writeUntimed(n.Client); err != nil {
			return fmt.Errorf("after the start of %s: %w", n.Name, err)
		}
	}
	return nil
}

// awaitListening waits for a node that need not become ready.
func (w *world) awaitListening(n *fleet.Node) error {
	return w.await(0, func(ctx context.Context, _ *node.Client) error {
		return call(http.MethodGet, "/livez", "")(ctx, n.Client)
	})
}

func (w *world) kill(n *fleet.Node) {
	w.pastLogs[n] = n.Process.Log()
	n.Kill()
	delete(w.doomed, n)
	w.disruptions = append(w.disruptions, time.Now())
}

func (w *world) wipe(n *fleet.Node) {
	w.kill(n)
	must(w.t, n.Wipe())
	w.wiped = time.Now()
}

// stop expects a graceful shutdown.
func (w *world) stop(n *fleet.Node) error {
	must(w.t, n.Process.Signal(syscall.SIGTERM))
	return w.awaitExit(n)
}

// awaitExit expects a node to exit with code 0, unless it had to abort the requests of hanging clients.
func (w *world) awaitExit(n *fleet.Node) error {
	defer w.kill(n)
	select {
	case <-n.Process.Exited():
	case <-time.After(*patienceFlag):
		return fmt.Errorf("%s does not exit", n.Name)
	}
	code, err := n.Process.Wait()
	if code == 1 && w.isFaulty(theClients) && strings.Contains(n.Process.Log(), "requests were cut off") {
		return nil
	}
	if code != 0 {
		return fmt.Errorf("%s exits with code %d", n.Name, code)
	}
	return err
}

// awaitWhole waits until the cluster tolerates the loss of a node.
func (w *world) awaitWhole() error { return w.await(0, w.checkWhole) }

func (w *world) checkWhole(ctx context.Context, _ *node.Client) error {
	for _, n := range w.Nodes {
		view, err := n.View(ctx)
		if err != nil {
			return err
		}
		want := min(replicas, len(w.Nodes))
		voters := view.Meta.Members
		if err := view.Whole(want, 100); err != nil || len(view.Nodes) != len(w.Nodes) || len(voters) != want {
			return fmt.Errorf("%s %w sees %v, meta voters %v: %w", n.Name, errNotYet, view.Nodes, voters, err)
		}
	}
	return nil
}

// restartWith stops a node and starts it with a binary. Faults of other parts than nodes go on.
func (w *world) restartWith(n *fleet.Node, binary string) error {
	w.notef("%s", n.Name)
	if err := inOrder(w.healNodes, func() error { return w.stop(n) }); err != nil {
		return err
	}
	n.Binary = binary
	return w.start(n)
}

// nodeWait returns a function that waits until a condition of that command holds.
func (w *world) nodeWait(n *fleet.Node, until string) func() error {
	return func() error {
		return w.await(time.Minute, commandWith(nil, "node", "wait", n.Name, "--until", until, "--timeout", "0"))
	}
}

func (w *world) restart() error {
	n := pick(w, w.Nodes...)
	restart := func() error { return w.restartWith(n, n.Binary) }
	return inOrder(w.healNodes, w.nodeWait(n, "safe-to-stop"), restart, w.nodeWait(n, "caught-up"))
}

// restartFaulty restarts a node during its fault, as an operator would. Only a bad disk or a hang may fail the
// shutdown.
func (w *world) restartFaulty() error {
	for _, n := range w.responsiveNodes() {
		if w.isFaulty(n.Name) {
			w.notef("%s", n.Name)
			name := w.faultOf(n.Name).name
			mayFail := strings.HasPrefix(name, "disk") || strings.HasSuffix(name, "-hangs")
			if err := w.stop(n); err != nil && !(mayFail && mentions(err, "exits with code 1")) {
				return err
			}
			return w.healNodes()
		}
	}
	return errSkip
}

func (w *world) replaceNode() error {
	n := pick(w, w.Nodes...)
	w.notef("%s", n.Name)
	if err := inOrder(w.healNodes, w.nodeWait(n, "safe-to-empty")); err != nil {
		return err
	}
	w.wipe(n)
	return inOrder(w.healNodes, w.verifyReplicas)
}

func (w *world) addNode() error {
	if len(w.Nodes) > replicas {
		return errSkip
	}
	if err := w.healNodes(); err != nil {
		return err
	}
	member := w.gateway()
	n, err := w.AddWorker(w.ctx, w.unique("w"))
	must(w.t, err)
	w.attachDisk(n)
	must(w.t, n.Launch(w.ctx))
	w.notef("%s", n.Name)
	if err := w.await(0, func(ctx context.Context, _ *node.Client) error {
		return command("node", "add", n.Peers)(ctx, member.Client)
	}); err != nil {
		return err
	}
	return w.awaitWhole()
}

func (w *world) removeNode() error {
	if len(w.Nodes) <= replicas {
		return errSkip
	}
	n := pick(w, w.Nodes[1:]...)
	w.notef("%s", n.Name)
	if err := w.healNodes(); err != nil {
		return err
	}
	w.Nodes = w.Others(n)
	defer n.Kill()
	err := w.change(local, call(http.MethodDelete, "/cluster/nodes/"+n.Name, ""))
	if err != nil && !hasStatus(err, http.StatusNotFound) { // An earlier attempt may have removed it.
		return err
	}
	return inOrder(func() error { return w.awaitExit(n) }, w.awaitWhole)
}

func runsRelease(n *fleet.Node) bool { return n.Binary != "" }

func (w *world) runsRelease() bool { return slices.ContainsFunc(w.Nodes, runsRelease) }

func (w *world) isUpgrading() bool { return w.has("upgrade") && *releaseFlag != "" && !w.upgraded }

// upgrade takes the next step of a rolling upgrade, or sometimes one back.
func (w *world) upgrade() error {
	if !w.isUpgrading() {
		return errSkip
	}
	if w.oneIn(5) && w.runsRelease() {
		w.notef("back")
		return w.restartWith(pick(w, w.Nodes...), *releaseFlag)
	}
	if i := slices.IndexFunc(w.Nodes, runsRelease); i >= 0 {
		return w.restartWith(w.Nodes[i], "")
	}
	if err := w.healNodes(); err != nil {
		return err
	}
	w.upgraded = true
	return w.await(0, func(ctx context.Context, c *node.Client) error {
		err := errors.Join(call(http.MethodPost, "/cluster/upgrade", "")(ctx, c), w.readLevel(ctx, c))
		if err != nil || w.level < int(meta.FormatLevel()) { // Versions and levels take a heartbeat to spread.
			return fmt.Errorf("%w at level %d: %w", errNotYet, w.level, err)
		}
		return nil
	})
}

// readLevel notes the format level that all nodes have reached.
func (w *world) readLevel(ctx context.Context, _ *node.Client) error {
	var levels []int
	for _, n := range w.Nodes {
		var view struct {
			Level int `json:"format_level"`
		}
		if err := n.Client.Get(ctx, "/cluster", &view); err != nil {
			return err
		}
		levels = append(levels, view.Level)
	}
	w.level = slices.Min(levels)
	return nil
}
