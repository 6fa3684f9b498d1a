package options_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/cluster/meta"
	"github.com/raftmetrics/raftmetrics/application/cluster/options"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/bytesize"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
	"github.com/raftmetrics/raftmetrics/tests/support/states"
)

const day = 24 * time.Hour

// node is a data directory and its cluster.
type node struct {
	*meta.View
	t        *testing.T
	founding *cluster.State
	recorded map[string]string
	outage   int   // calls of Fence that fail
	diskErr  error // of SaveOptions
	follower *options.Follower
	stop     func()
	expiring string // the policy with which expiry has begun after the last start
}

func newNode(t *testing.T, policy string, size bytesize.Size) *node {
	t.Helper()
	n := &node{t: t, View: meta.NewView(states.New(t, "a")), stop: func() {}}
	n.change(func(s *cluster.State) error { return s.SetFormatLevel(meta.FormatLevel()) })
	n.command(policy, size)
	n.founding = n.State()
	t.Cleanup(func() { n.stop() })
	return n
}

func (n *node) change(do func(*cluster.State) error) {
	next := n.State().Clone()
	if err := do(next); err != nil {
		n.t.Error(err)
	}
	n.Update(next)
}

func (n *node) parse(text string) metric.RetentionPolicy {
	policy, err := metric.ParseRetentionPolicy("policy", text)
	if err != nil {
		n.t.Fatal(err)
	}
	return policy
}

// command is raftmetrics retention set.
func (n *node) command(text string, size bytesize.Size) {
	policy := n.parse(text)
	policy.Size = size
	n.change(func(s *cluster.State) error { return s.SetRetention(policy) })
	synctest.Wait()
}

func (n *node) SetRetention(_ context.Context, policy metric.RetentionPolicy) error {
	n.change(func(s *cluster.State) error { return s.SetRetention(policy) })
	return nil
}

func (n *node) Set(_ context.Context, req inbound.ArchiveRequest) (inbound.ArchiveStatus, error) {
	to := n.Archive().Settings
	to.After, to.KeepLocal = max(to.After, req.After), req.KeepLocal
	n.configure(to)
	return inbound.ArchiveStatus{}, nil
}

func (n *node) configure(to archive.Settings) {
	c := archive.Configure{From: n.Archive().Settings, Step: n.Archive().Step, To: to}
	n.change(func(s *cluster.State) error { return s.ChangeArchive(archive.Change{Configure: &c}) })
}

func (n *node) Fence(context.Context) error {
	if n.outage > 0 {
		n.outage--
		return outbound.ErrNotProposed
	}
	return nil
}

func (n *node) Options() (map[string]string, error) { return n.recorded, nil }

func (n *node) SaveOptions(values map[string]string) error {
	if n.diskErr == nil {
		n.recorded = values
	}
	return n.diskErr
}

func (n *node) restart(all ...options.Option) {
	n.stop()
	observer := outboundmock.NewMockObserver(gomock.NewController(n.t))
	observer.EXPECT().TaskFailed(gomock.Any(), gomock.Any()).AnyTimes()
	n.follower = options.New(options.Config{
		Options: all, Store: n, Cluster: n, Founding: n.founding, Timer: states.Clock{}, Observer: observer,
	})
	ctx, cancel := context.WithCancel(n.t.Context())
	var tasks sync.WaitGroup
	for _, run := range []func(context.Context) error{n.follower.Run, n.follower.Then(func(context.Context) error {
		n.expiring = n.Retention().String()
		return nil
	})} {
		tasks.Go(func() {
			if err := run(ctx); err != nil {
				n.t.Error(err)
			}
		})
	}
	n.stop = func() {
		cancel()
		tasks.Wait()
	}
	time.Sleep(time.Minute) // virtual
	synctest.Wait()
}

// restartWith restarts the node with a value of RETENTION, and checks the policy and the command of the problem.
func (n *node) restartWith(option, wantPolicy, wantCommand string) {
	n.t.Helper()
	retention := options.Retention{Admin: n}
	if option != "" {
		retention.Policy = new(n.parse(option))
	}
	n.restart(retention)
	if n.expiring != wantPolicy {
		n.t.Errorf("RETENTION=%s: samples expire by %s, want %s", option, n.expiring, wantPolicy)
	}
	n.wantCommand(wantCommand)
}

func (n *node) wantCommand(want string) {
	n.t.Helper()
	problem := n.follower.FindChanged()
	if _, got, _ := strings.Cut(problem, "run: raftmetrics "); got != want {
		n.t.Errorf("the problem is %q, want the command %q", problem, want)
	}
}

func TestLongerRetentionAppliesBeforeAnythingExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "30d,debug_*=7d", 1<<30)
		n.restartWith("30d,debug_*=7d", "30d,debug_*=7d", "")
		n.command("30d,debug_*=7d,billing_*=0", 1<<30)
		n.outage = 20
		n.restartWith("1y,debug_*=7d", "365d,debug_*=7d,billing_*=0", "")
		n.restartWith("1y,debug_*=14d", "365d,billing_*=0,debug_*=14d", "")
		n.restartWith("1y,audit_*=2y", "365d,billing_*=0,audit_*=730d", "")
		n.diskErr = errors.New("the disk is full")
		n.restartWith("0,audit_*=2y", "0,billing_*=0,audit_*=730d", "")
		if n.Retention().Size != 1<<30 {
			t.Errorf("the size limit is %v now", n.Retention().Size)
		}
	})
}

func TestLongerRulesApplyBesideShorterOnes(t *testing.T) {
	f := func(before, option, wantPolicy, wantCommand string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, before, 0)
			n.restartWith(before, before, "")
			for range 2 {
				n.restartWith(option, wantPolicy, "retention set "+wantCommand)
			}
		})
	}
	f("30d", "30d,billing_*=1y,debug_*=7d", "30d,billing_*=365d", "30d 'billing_*=365d' 'debug_*=7d'")
	f("30d", "30d,debug_*=7d,billing_*=1y", "30d,billing_*=365d", "30d 'debug_*=7d' 'billing_*=365d'")
	f("30d,debug_*=7d", "30d,tmp_*=1d", "30d", "30d 'tmp_*=1d'")
	f("30d,audit_*=60d", "30d,billing_*=1y", "30d,audit_*=60d,billing_*=365d", "30d 'billing_*=365d'")
	// The first matching rule applies.
	f("30d,b*=60d", "30d,billing_*=1y,b*=60d,tmp_*=1d", "30d,billing_*=365d,b*=60d",
		"30d 'billing_*=365d' 'b*=60d' 'tmp_*=1d'")
	f("30d,audit_*=730d", "30d,*_total=1y,audit_*=2y", "30d,audit_*=730d,*_total=365d",
		"30d '*_total=365d' 'audit_*=730d'")
}

func TestShorterRetentionNeedsACommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "30d", 0)
		n.restartWith("30d", "30d", "")
		n.command("30d,billing_*=0", 0)
		for range 2 {
			n.restartWith("7d", "30d,billing_*=0", "retention set 7d 'billing_*=0'")
		}
		n.restartWith("1y,debug_*=1d", "365d,billing_*=0", "retention set 365d 'billing_*=0' 'debug_*=1d'")
		n.restartWith("7d,it's=0", "365d,billing_*=0,it's=0", `retention set 7d 'billing_*=0' 'it'\''s=0'`)
		n.command("14d", 0) // The operator decides otherwise.
		n.wantCommand("")
		n.restartWith("7d,it's=0", "14d", "")
	})
}

func TestAddedOptionIsAChange(t *testing.T) {
	f := func(option, wantPolicy, wantCommand string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, "0", 0)
			n.restartWith("", "0", "")
			n.command("30d,billing_*=0", 0)
			for range 2 {
				n.restartWith(option, wantPolicy, wantCommand)
			}
		})
	}
	f("1y", "365d,billing_*=0", "")
	f("30d", "30d,billing_*=0", "")
	f("7d", "30d,billing_*=0", "retention set 7d 'billing_*=0'")
}

func TestLongerRuleAppliesBesideAShorterOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const before = "30d,billing_*=90d,debug_*=7d"
		n := newNode(t, before, 0)
		n.restartWith(before, before, "")
		n.restartWith("30d,billing_*=1y,debug_*=3d", "30d,billing_*=365d,debug_*=7d",
			"retention set 30d 'billing_*=365d' 'debug_*=3d'")
	})
}

func TestUnchangedOptionUndoesNoCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "30d", 0)
		n.restartWith("30d", "30d", "")
		if notice := n.follower.FindIgnored(options.RetentionName); notice != "" {
			t.Errorf("with the option in force: %s", notice)
		}
		n.command("14d,billing_*=0", 0)
		for _, option := range []string{"30d", "", "720h"} {
			n.restartWith(option, "14d,billing_*=0", "")
		}
		if notice := n.follower.FindIgnored(options.RetentionName); !strings.HasSuffix(notice, "30d 'billing_*=0'") {
			t.Errorf("the notice is %q, want a command that keeps the rule", notice)
		}
	})
}

// TestFirstStartAfterAnUpgrade has a data directory without a record of the options.
func TestFirstStartAfterAnUpgrade(t *testing.T) {
	f := func(command, option, wantPolicy, wantCommand string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, "30d", 0)
			n.command(command, 0)
			n.restartWith(option, wantPolicy, wantCommand)
		})
	}
	f("30d", "1y", "365d", "")
	f("30d,billing_*=0", "1y", "365d,billing_*=0", "")
	f("30d", "7d", "30d", "retention set 7d")
	f("14d", "30d", "14d", "")
	f("14d", "1y", "14d", "")
}

func TestSizeLimitOnlyGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "30d,billing_*=0", 10<<30)
		f := func(option, want bytesize.Size, wantCommand string) {
			t.Helper()
			n.restart(options.RetentionSize{Size: &option, Admin: n})
			if got := n.Retention(); got.Size != want || got.String() != "30d,billing_*=0" {
				t.Errorf("RETENTION_SIZE=%v: the policy is %v with %v, want %v", option, got, got.Size, want)
			}
			n.wantCommand(wantCommand)
		}
		f(20<<30, 20<<30, "")
		f(5<<30, 20<<30, "retention set --size 5GiB")
		f(0, 0, "")
		f(50<<30, 0, "retention set --size 50GiB")
	})
}

func TestAgesOfTheArchiveOnlyGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "0", 0)
		n.configure(archive.Settings{URL: "/a", After: 7 * day, KeepLocal: 30 * day})
		f := func(option, want archive.Settings, wantCommand string) {
			t.Helper()
			n.restart(options.ArchiveAge{IsSet: true, Settings: option, Admin: n},
				options.ArchiveAge{IsSet: true, IsKeepLocal: true, Settings: option, Admin: n})
			if got := n.Archive().Settings; got != want {
				t.Errorf("with %+v the archive has %+v, want %+v", option, got, want)
			}
			n.wantCommand(wantCommand)
		}
		longer := archive.Settings{URL: "/a", After: 45 * day, KeepLocal: 90 * day}
		f(longer, longer, "")
		f(archive.Settings{URL: "/a", After: 7 * day, KeepLocal: 90 * day}, longer, "archive set --after 7d")
		f(archive.Settings{URL: "/a", After: 45 * day, KeepLocal: 50 * day}, longer, "archive set --keep-local 50d")
		f(archive.Settings{URL: "/b", After: 99 * day, KeepLocal: 99 * day}, longer, "")
	})
}
