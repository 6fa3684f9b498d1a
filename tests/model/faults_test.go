package model

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
)

// The parts that have faults, besides nodes, which go by their names. A part has one fault at a time.
const theStore, theReceiver, theRules, theClients = "store", "receiver", "rules", "clients"

// fault is a fault in progress.
type fault struct {
	part     string
	down     bool     // the part does no work at all
	mute     bool     // the node does not respond to clients either
	full     bool     // the node rejects the writes of clients
	late     bool     // a write that needs the node may miss its deadline
	damaged  bool     // the node may lack data until it has repaired itself
	outdated bool     // the cluster may reject the node's directory, so that an operator must replace it
	mayVote  bool     // the node is down, and may yet complete a quorum
	cutFrom  string   // a node that this one may not reach
	problems []string // /health must show one of these codes
	end      func()

	name  string
	since time.Time
}

func (w *world) record(f fault) {
	f.name = cmp.Or(f.name, w.step.name)
	f.since = time.Now()
	w.faults = append(w.faults, f)
}

// begin records a fault. Most are followed by the next step without delay; some last until they are reported.
func (w *world) begin(f fault) error {
	w.record(f)
	if !w.oneIn(3) {
		return nil
	}
	w.notef("(lasts)")
	return w.endure(f)
}

// linger draws how long a state lasts before the step continues. No check depends on that time.
func (w *world) linger(most time.Duration) {
	duration := w.durationUpTo(most).Round(time.Millisecond)
	w.notef("for %v", duration)
	must(w.t, fleet.Pause(w.ctx, duration))
}

func (w *world) faultOf(part string) (f fault) {
	if i := slices.IndexFunc(w.faults, func(f fault) bool { return f.part == part }); i >= 0 {
		return w.faults[i]
	}
	return f
}

func (w *world) isFaulty(part string) bool { return w.faultOf(part).part != "" }

func (w *world) isDown(part string) bool { return w.faultOf(part).down }

func (w *world) faultNames() (names []string) {
	for _, f := range w.faults {
		names = append(names, f.name+":"+f.part)
	}
	return names
}

func (w *world) nodesWithout(has func(part string) bool) []*fleet.Node {
	return slices.DeleteFunc(slices.Clone(w.Nodes), func(n *fleet.Node) bool { return has(n.Name) })
}

func (w *world) soundNodes() []*fleet.Node { return w.nodesWithout(w.isFaulty) }

// nodeFault breaks a node.
type nodeFault func(*world, *fleet.Node) fault

func (w *world) strike(n *fleet.Node, inject nodeFault) fault {
	w.notef("%s", n.Name)
	w.disruptions = append(w.disruptions, time.Now())
	f := inject(w, n)
	f.part = n.Name
	return f
}

// onNode returns the step that breaks a node, sometimes while another is broken.
func onNode(inject nodeFault) func(*world) error {
	return func(w *world) error {
		n := pick(w, w.Nodes...)
		if w.oneIn(2) || w.isFaulty(n.Name) || w.hasDamage() {
			if err := w.healNodes(); err != nil {
				return err
			}
		}
		return w.begin(w.strike(n, inject))
	}
}

// breakTwo impairs one node and breaks another, so that the quorum needs the first. Both faults last.
func (w *world) breakTwo() error {
	if err := w.healNodes(); err != nil {
		return err
	}
	impairments := map[string]nodeFault{"disk-slow": slowDisk, "disk-crawls": crawlingDisk}
	outages := map[string]nodeFault{
		"kill": kill, "pause": pause, "disk-hangs": stallDisk, "disk-fails": failDisk,
		"shard-damaged": damageShard, "log-damaged": damageLog,
	}
	if w.has("volumes") {
		impairments["disk-full"] = fillDisk
	}
	if w.has("proxies") {
		outages["cut-node"] = cutNode
	}
	var f fault
	for _, choices := range []map[string]nodeFault{impairments, outages} {
		name := pick(w, slices.Sorted(maps.Keys(choices))...)
		w.notef("%s", name)
		f = w.strike(pick(w, w.soundNodes()...), choices[name])
		f.name = name
		w.record(f)
	}
	return w.endure(f)
}

var unreachable = []string{"nodes_silent"}

// kill strikes a moment later, amid the next steps.
func kill(w *world, n *fleet.Node) fault { return killWithin(w, n, 50*time.Millisecond) }

func killWithin(w *world, n *fleet.Node, delayMax time.Duration) fault {
	w.doomed[n] = true
	timer := time.AfterFunc(w.durationUpTo(delayMax), n.Process.Kill)
	return fault{down: true, mute: true, problems: unreachable, end: func() {
		timer.Stop()
		w.kill(n)
	}}
}

func (w *world) killAll() error {
	if err := w.healNodes(); err != nil {
		return err
	}
	for _, n := range w.Nodes {
		w.kill(n)
	}
	return w.healNodes()
}

func pause(_ *world, n *fleet.Node) fault {
	signal := func(s syscall.Signal) { _ = n.Process.Signal(s) } // checkProcesses finds one that has exited
	signal(syscall.SIGSTOP)
	return fault{down: true, mute: true, problems: unreachable, end: func() { signal(syscall.SIGCONT) }}
}

func cutNode(w *world, n *fleet.Node) fault {
	pick(w, w.Isolate, w.CutOff)(n)
	return fault{down: true, problems: unreachable, end: w.Network.Restore}
}

func cutLink(w *world, n *fleet.Node) fault {
	other := pick(w, w.Others(n)...)
	w.notef("to %s", other.Name)
	pick(w, w.Network.Cut, w.Network.Freeze, w.Network.FreezeLink)(n.Name, other.Name)
	problems := []string{"link_down"}
	if len(w.soundNodes()) < len(w.Nodes) { // One end may now be out of every node's reach.
		problems = append(problems, unreachable...)
	}
	return fault{cutFrom: other.Name, problems: problems, end: w.Network.Restore}
}

// onStore returns the step that gives all requests to the store one of some effects.
func onStore(effects ...s3test.Effect) func(*world) error {
	return func(w *world) error {
		if w.isFaulty(theStore) || w.archive.prefix == "" {
			return errSkip
		}
		effect := pick(w, effects...)
		w.notef("%s", effect)
		f := fault{part: theStore, down: effect != s3test.Slow, end: w.store.Heal}
		if f.down {
			f.problems = []string{"archive_failing"}
		}
		w.store.Inject(s3test.Fault{Effect: effect})
		if w.oneIn(2) {
			must(w.t, w.removeCaches()) // which would hide the fault from queries
		}
		return w.begin(f)
	}
}

// disturbStore fails a few requests, some after they have taken effect.
func (w *world) disturbStore() error {
	if w.isFaulty(theStore) {
		return errSkip
	}
	f := s3test.Fault{
		Effect: pick(
			w,
			s3test.LoseResponse,
			s3test.CutRequest,
			s3test.CutResponse,
			s3test.SlowDown,
			s3test.ProxyNotFound,
		),
		Op:    pick(w, s3test.Any, s3test.Put, s3test.Get),
		After: w.rand.IntN(8),
		Times: 1 + w.rand.IntN(6),
	}
	w.notef("%+v", f)
	w.store.Inject(f)
	return w.begin(fault{part: theStore, end: w.store.Heal})
}

func onReceiver(mode int32) func(*world) error {
	return func(w *world) error {
		if w.isFaulty(theReceiver) || len(w.channels()) == 0 {
			return errSkip
		}
		w.inbox.mode.Store(mode)
		f := fault{part: theReceiver, down: mode != receiverSlow, end: func() { w.inbox.mode.Store(receiverWorks) }}
		if f.down && len(w.presentRules()) > 0 {
			f.problems = []string{"notifications_fail", "notifications_backlog", "routing_fails"}
		}
		return w.begin(f)
	}
}

// onRule returns the step that adds a bad rule to a group.
func onRule(expr string) func(*world) error {
	return func(w *world) error {
		if w.isFaulty(theRules) || w.mayRejectWrites() || len(w.presentRules()) == 0 {
			return errSkip
		}
		i := pick(w, w.presentRules()...)
		w.rules[i].bad = expr
		if err := w.putRules(i); err != nil {
			return err
		}
		return w.begin(fault{part: theRules, problems: []string{"rules_failing", "rules_behind"}, end: func() {}})
	}
}

// hangClients opens connections that stop amid a header, amid a write, or before they read the response. In the end
// they are closed, and no part of the write may be stored.
func (w *world) hangClients() error {
	if w.isFaulty(theClients) || w.mayLackQuorum() {
		return errSkip
	}
	const header = " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + node.Token + "\r\n"
	var connections []net.Conn
	closeAll := func() {
		for _, c := range connections {
			_ = c.Close()
		}
	}
	w.t.Cleanup(closeAll)
	for range 12 {
		c, err := net.Dial("tcp", w.gateway().Address)
		if err != nil {
			return err
		}
		connections = append(connections, c)
		if _, err := fmt.Fprint(c, pick(w,
			"GET /health"+header,
			"POST /write"+header+"Content-Length: 1000000\r\n\r\ntemperature,host=a value=1\n",
			"GET /api/v1/query_range?query=vector(1)&start=0&end=10000&step=1"+header+"\r\n",
		)); err != nil {
			return err
		}
	}
	return w.begin(fault{part: theClients, end: closeAll})
}
