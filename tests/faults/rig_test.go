package faults

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/node/nodetest"
)

const (
	backupFile = "backup.tar"
	follower   = "w2" // the node that needs a snapshot
)

// rig is a single node or a cluster, on which points run one after another. Its addresses stay the same, since the
// directories of a cluster record them.
type rig struct {
	seed uint64 // of the sample, the failing calls, the torn writes and the flipped bits

	root     string
	options  []string // of nodes and commands
	fleet    *fleet.Fleet
	prepared state // from which each point starts
	disk     *disk // nil while processes run without the hook
	restarts int   // how many more times a node may exit by itself
	logs     strings.Builder

	mu struct {
		sync.Mutex
		ledger ledger
	}
}

// step is something that a client or an operator does.
type step func(*rig, context.Context) error

// ownHost returns a loopback address of this process alone, so that no other test takes the port of a stopped node.
func ownHost() string {
	pid := os.Getpid()
	return fmt.Sprintf("127.%d.%d.%d", 100+byte(pid>>16), byte(pid>>8), byte(pid))
}

func newRig(ctx context.Context, root string, nodes int, options ...string) (*rig, error) {
	f, err := fleet.New(ctx, fleet.Options{
		Binary: nodetest.Binary(), Folder: root, Workers: nodes - 1, Direct: true, Host: ownHost(),
		// Without a cache every query reads the file, and without a retained log an absent node needs a snapshot.
		Environment: append([]string{
			"SHARDS=" + strconv.Itoa(*shards), "QUERY_CACHE_MEMORY_LIMIT=" + *cache, "RAFT_LOG_RETENTION_LIMIT=0",
		}, options...),
	})
	if err != nil {
		return nil, err
	}
	if nodes == 1 {
		f.Nodes[0].Role = ""
		f.Nodes[0].Environment = nil
	}
	return &rig{root: root, options: options, fleet: f}, nil
}

func (r *rig) close() {
	_ = r.fleet.Close()
	r.unhook()
}

func (r *rig) first() *fleet.Node { return r.fleet.Nodes[0] }

func (r *rig) path(name string) string { return filepath.Join(r.root, name) }

// run runs steps until one fails.
func (r *rig) run(ctx context.Context, steps ...step) error {
	for _, s := range steps {
		if err := s(r, ctx); err != nil {
			return err
		}
	}
	return nil
}

// load returns the step that kills the nodes, removes the hook, and replaces directories and ledger.
func load(s state) step {
	return func(r *rig, ctx context.Context) error {
		err := r.kill(ctx)
		r.unhook()
		r.restarts = 0
		r.mu.Lock()
		defer r.mu.Unlock()
		r.mu.ledger = s.ledger
		return errors.Join(err, s.image.writeTo(r.root))
	}
}

// save kills the nodes, and returns what they leave.
func (r *rig) save(ctx context.Context) (state, error) {
	if err := r.kill(ctx); err != nil {
		return state{}, err
	}
	m, err := readImage(r.root)
	return state{m, r.ledger()}, err
}

// hook puts the processes that start from now on under the hook.
func (r *rig) hook(ignored string) {
	r.disk = openDisk(r.root, ignored)
	for _, n := range r.fleet.Nodes {
		n.Disk = &fleet.Disk{Hook: r.disk.hook, Dir: r.root}
	}
}

func (r *rig) unhook() {
	if r.disk != nil {
		r.disk.close()
	}
	r.disk = nil
	for _, n := range r.fleet.Nodes {
		n.Disk = nil
	}
}

// launch starts the nodes that do not run, without waiting for them.
func (r *rig) launch(ctx context.Context) (err error) {
	for _, n := range r.fleet.Nodes {
		if n.Process == nil {
			err = errors.Join(err, n.Launch(ctx))
		}
	}
	return err
}

func (r *rig) start(ctx context.Context) error {
	return r.run(ctx, (*rig).launch, retry((*rig).checkReady))
}

func (r *rig) checkReady(ctx context.Context) error {
	for _, n := range r.fleet.Nodes {
		if err := request(ctx, n, http.MethodGet, "/readyz", ""); err != nil {
			return err
		}
	}
	return nil
}

func (r *rig) kill(context.Context) (err error) {
	for _, n := range r.fleet.Nodes {
		err = errors.Join(err, r.killNode(n))
	}
	return err
}

// killNode keeps the node's log, and returns a violation if it had crashed.
func (r *rig) killNode(n *fleet.Node) error {
	process := n.Process
	if process == nil {
		return nil
	}
	n.Kill()
	fmt.Fprintf(&r.logs, "== %s\n%s\n", n.Name, fleet.WithoutRequests(process.Log()))
	return checkNoCrash(process.Log())
}

var crashReport = regexp.MustCompile(`(?m)^(panic: |fatal error: |SIG[A-Z]+: )(.*\n){1,30}`)

func checkNoCrash(log string) error {
	if report := crashReport.FindString(log); report != "" {
		return violation("the process crashed: %s", report)
	}
	return nil
}

func hasExited(n *fleet.Node) bool {
	if n.Process == nil {
		return false
	}
	select {
	case <-n.Process.Exited():
		return true
	default:
		return false
	}
}

var errExited = errors.New("the node exited")

// supervise restarts the nodes that have exited, while restarts are left.
func (r *rig) supervise(ctx context.Context) error {
	for _, n := range r.fleet.Nodes {
		if !hasExited(n) {
			continue
		}
		log := strings.TrimSpace(n.Process.Log())
		if err := r.killNode(n); err != nil {
			return err
		}
		if r.restarts == 0 {
			return fmt.Errorf("%s: %w: %s", n.Name, errExited, log[strings.LastIndex(log, "\nraftmetrics: ")+1:])
		}
		r.restarts--
		if err := n.Launch(ctx); err != nil {
			return err
		}
	}
	return nil
}

// retry returns a step that supervises the nodes and repeats s, until it succeeds or finds a violation.
func retry(s step) step {
	return func(r *rig, ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, *patience)
		defer cancel()
		var last error
		for began := time.Now(); ; {
			if err := r.supervise(ctx); err != nil {
				return err
			}
			err := s(r, ctx)
			if err == nil || errors.Is(err, errViolation) {
				return err
			}
			if last == nil || ctx.Err() == nil {
				last = err
			}
			if fleet.Pause(ctx, 20*time.Millisecond+time.Since(began)/8) != nil {
				return fmt.Errorf("still after %v: %w", time.Since(began).Round(time.Second), last)
			}
		}
	}
}

// request sends a request to the first node.
func (r *rig) request(ctx context.Context, method, path, body string, header ...string) error {
	return request(ctx, r.first(), method, path, body, header...)
}

func request(ctx context.Context, n *fleet.Node, method, path, body string, header ...string) error {
	response, err := n.Client.Do(ctx, method, path, body, header...)
	if err == nil && response.Status >= http.StatusMultipleChoices {
		return &node.StatusError{Request: method + " " + path, Response: response}
	}
	return err
}

func (r *rig) flush(ctx context.Context) error {
	return r.request(ctx, http.MethodPost, "/cluster/flush", "")
}

// command runs the program to its end, also beyond that of ctx, and returns its output.
func (r *rig) command(ctx context.Context, args ...string) (output string, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), *patience)
	defer cancel()
	start := func() (*node.Process, error) {
		environment := append([]string{"AUTH_TOKEN=" + node.Token, "NODE_ID=c1"}, r.options...)
		return node.Spawn(ctx, nodetest.Binary(), environment, args...)
	}
	var process *node.Process
	if hooked := r.first().Disk; hooked != nil {
		process, err = hooked.Spawn(start)
	} else {
		process, err = start()
	}
	if err != nil {
		return "", err
	}
	<-process.Exited()
	code, err := process.Wait()
	output = process.Log()
	fmt.Fprintf(&r.logs, "== %v: exit code %d\n%s\n", args, code, output)
	switch {
	case ctx.Err() != nil:
		err = violation("%v hangs", args)
	case code != 0:
		err = fmt.Errorf("%v: exit code %d: %s", args, code, output)
	}
	return output, errors.Join(checkNoCrash(output), err)
}
