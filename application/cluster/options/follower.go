// Package options follows changes of those options of a node whose values are in the cluster state, such as RETENTION.
//
// Commands change these values too, so an option that merely differs from the cluster is no instruction. One that has
// changed since the node's last start is. Follower applies as much of such a change as only keeps more data. The rest
// would delete or reject samples, and becomes a problem that names the command.
package options

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// attemptMax bounds one attempt to apply the changed options, and retryWait is the pause before the next.
	attemptMax = 30 * time.Second
	retryWait  = time.Second
)

// Option is an option whose value is in the cluster state. Its values are in a canonical form.
type Option interface {
	// Name returns the name of its environment variable.
	Name() string
	// Value returns this node's value, or "" if the option is not set.
	Value() string
	// InForce returns the cluster's value.
	InForce(state *cluster.State) string
	// Original returns the value with which the cluster was founded, or "" if a command has replaced it.
	Original(founding, state *cluster.State) string
	// Extend applies as much of the change from the previous value, which may be "", as only keeps more data.
	Extend(ctx context.Context, state *cluster.State, previous string) error
	// Command returns the command that applies the change from the previous value, or "" if it is in force.
	Command(state *cluster.State, previous string) string
}

// Store keeps, by their names, the values of the options that the node has dealt with. An option that the node has
// never had is "", so that adding it is a change.
type Store interface {
	// Options returns what SaveOptions has stored, or nil.
	Options() (map[string]string, error)
	// SaveOptions replaces them durably.
	SaveOptions(values map[string]string) error
}

// Cluster is the cluster state.
type Cluster interface {
	// Fence returns once State has all earlier changes.
	Fence(ctx context.Context) error
	// State returns the newest state that this node knows, without blocking.
	State() *cluster.State
	// Changed returns a channel that is closed at the next change of the state.
	Changed() <-chan struct{}
}

// Config is what a Follower needs.
type Config struct {
	Options  []Option
	Store    Store
	Cluster  Cluster
	Founding *cluster.State
	Timer    outbound.Timer
	Observer outbound.TaskObserver
}

// Follower applies the changed options once after a start. It is safe for concurrent use.
type Follower struct {
	config  Config
	applied chan struct{} // closed when all that keeps more data is in force
	mu      struct {
		sync.Mutex
		unapplied map[string]change // by the option's name
	}
}

// change is a change of an option that needs a command.
type change struct {
	previous string // the option's value
	inForce  string // the cluster's value; if that changes, an operator has decided
}

// New returns a follower; Run does its work.
func New(c Config) *Follower {
	f := &Follower{config: c, applied: make(chan struct{})}
	f.mu.unapplied = map[string]change{}
	return f
}

// Run applies the changed options, and then records each one that is no longer a problem, until ctx ends. An option
// that is still a problem at the next start therefore counts as changed again.
func (f *Follower) Run(ctx context.Context) error {
	recorded, err := f.config.Store.Options()
	if err != nil { // The node goes on as if it had never stored any.
		f.config.Observer.TaskFailed("read the options of the last start", err)
	}
	for f.apply(ctx, recorded) != nil {
		select {
		case <-ctx.Done():
			return nil
		case <-f.config.Timer.After(retryWait):
		}
	}
	close(f.applied)
	for {
		changed := f.config.Cluster.Changed()
		recorded = f.record(recorded)
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// Then returns a task that begins with run once the options are applied. Whatever expires samples needs that.
func (f *Follower) Then(run func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return nil
		case <-f.applied:
			return run(ctx)
		}
	}
}

// apply applies the options that differ from the recorded ones. It returns an error if it has to be repeated.
func (f *Follower) apply(ctx context.Context, recorded map[string]string) error {
	ctx, cancel := context.WithTimeout(ctx, attemptMax)
	defer cancel()
	differing := slices.DeleteFunc(slices.Clone(f.config.Options), func(o Option) bool {
		return o.Value() == "" || o.Value() == recorded[o.Name()]
	})
	if len(differing) == 0 {
		return nil
	}
	if err := f.config.Cluster.Fence(ctx); err != nil {
		return err
	}
	before := f.config.Cluster.State() // Applying one option may change the cluster's value of another.
	for _, o := range differing {
		previous, isRecorded := recorded[o.Name()]
		if !isRecorded {
			previous = o.Original(f.config.Founding, before)
		}
		if !isRecorded && (previous == "" || previous == o.Value()) {
			continue
		}
		if err := o.Extend(ctx, f.config.Cluster.State(), previous); err != nil {
			f.config.Observer.TaskFailed("apply "+o.Name(), err)
			if fault.KindOf(err) == fault.Unavailable || ctx.Err() != nil {
				return err
			}
		}
		// A restored cluster was not founded with its node's options, so they have not changed.
		if state := f.config.Cluster.State(); isRecorded || state.Blueprint().RestoredAt == 0 {
			f.mu.Lock()
			f.mu.unapplied[o.Name()] = change{previous: previous, inForce: o.InForce(state)}
			f.mu.Unlock()
		}
	}
	return nil
}

// record stores the options that are no problem, and returns all that are stored. An option that is not set keeps its
// record, since Docker Compose passes a forgotten variable as empty.
func (f *Follower) record(recorded map[string]string) map[string]string {
	values := map[string]string{}
	maps.Copy(values, recorded)
	for _, o := range f.config.Options {
		_, isRecorded := recorded[o.Name()]
		if (o.Value() != "" || !isRecorded) && f.commandForChange(o) == "" {
			values[o.Name()] = o.Value()
		}
	}
	if maps.Equal(values, recorded) {
		return recorded
	}
	if err := f.config.Store.SaveOptions(values); err != nil {
		f.config.Observer.TaskFailed("store the options", err)
		return recorded
	}
	return values
}

// commandForChange returns the command that a changed option needs, or "" if it needs none any more.
func (f *Follower) commandForChange(o Option) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	c, isUnapplied := f.mu.unapplied[o.Name()]
	if !isUnapplied {
		return ""
	}
	state := f.config.Cluster.State()
	if o.InForce(state) != c.inForce {
		delete(f.mu.unapplied, o.Name())
		return ""
	}
	return o.Command(state, c.previous)
}

// FindChanged describes the changed options that are not in force, or returns "". It does not block.
func (f *Follower) FindChanged() string {
	var all []string
	for _, o := range f.config.Options {
		if command := f.commandForChange(o); command != "" {
			all = append(all, f.describe(o, "a restart applies only what keeps more data", command))
		}
	}
	return strings.Join(all, "; ")
}

// FindIgnored describes an option that has not changed and differs from the cluster, or returns "". It does not block.
func (f *Follower) FindIgnored(name string) string {
	select {
	case <-f.applied:
	default:
		return ""
	}
	for _, o := range f.config.Options {
		if o.Name() != name || o.Value() == "" || f.commandForChange(o) != "" {
			continue
		}
		if command := o.Command(f.config.Cluster.State(), o.Value()); command != "" {
			return f.describe(o, "a command, a restore or another node's option has overridden it", command)
		}
	}
	return ""
}

func (f *Follower) describe(o Option, reason, command string) string {
	return fmt.Sprintf("%s=%s is not in force, because %s; the cluster has %s; to apply the option, run: %s",
		o.Name(), o.Value(), reason, o.InForce(f.config.Cluster.State()), command)
}
