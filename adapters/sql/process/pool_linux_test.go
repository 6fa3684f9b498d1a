package process

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// pooled is an engine with capacity for two idle processes, and their account.
type pooled struct {
	*Engine
	t           *testing.T
	held        int64
	memoryShort bool
	onResult    func() // called when a result begins
}

func newPooled(t *testing.T) *pooled {
	t.Helper()
	p := &pooled{t: t, onResult: func() {}}
	p.Engine = New(Options{
		MemoryBytesMax: 128 << 20, Threads: 2, IdleBytesMax: 2 * IdleProcessBytesMax, IdleAccount: p,
		Failed: func(err error) { t.Log(err) }, SandboxIncomplete: func([]string) {},
	})
	t.Cleanup(func() {
		if err := p.Run(t.Context()); err != nil || p.held != 0 {
			t.Errorf("%v with %d bytes charged, want none", err, p.held)
		}
		if _, err := unix.Wait4(-1, nil, unix.WNOHANG, nil); !errors.Is(err, unix.ECHILD) {
			t.Errorf("%v, want no process to outlast the engine", err)
		}
	})
	return p
}

func (p *pooled) Take(bytes int64) error {
	if p.memoryShort && bytes >= 0 {
		return statement.ErrTooLarge
	}
	p.held += bytes
	return nil
}

// noTables is the source of a statement that reads none.
type noTables struct {
	outbound.TableSource
	onResult func()
}

func (n noTables) Warn([]string) { n.onResult() }

func (p *pooled) run(ctx context.Context, caller, text string) (string, error) {
	s, errText := statement.New(text, statement.CSV)
	s, errOptions := s.With(statement.Options{Caller: caller})
	var result strings.Builder
	err := p.RunStatement(ctx, s, noTables{onResult: p.onResult}, &result)
	return result.String(), errors.Join(errText, errOptions, err)
}

// use runs a small statement, and returns the caller's idle process afterwards.
func (p *pooled) use(caller string) *sandbox {
	p.t.Helper()
	if got, err := p.run(p.t.Context(), caller, "SELECT 42 AS n"); err != nil || got != "n\n42\n" {
		p.t.Fatalf("%.50q, %v, want 42", got, err)
	}
	for _, s := range p.pool.mu.idle {
		if s.caller == caller {
			return s
		}
	}
	return nil
}

func (s *sandbox) hasEnded() bool { return s.cmd.ProcessState != nil }

func TestProcessesServeOneCaller(t *testing.T) {
	p := newPooled(t)
	p.pool.startSpare()
	spare := p.pool.mu.spare
	a, b := p.use("a"), p.use("b")
	if a != spare || b == a || p.use("a") != a || p.held == 0 || len(p.pool.wanted) != 1 {
		t.Errorf("a has %p and b %p with %d bytes, want that a keeps the spare %p", a, b, p.held, spare)
	}
	if p.use("") != nil {
		t.Error("a process without a caller was kept")
	}
	if p.use("c") == nil || !b.hasEnded() || a.hasEnded() {
		t.Error("want a third caller to displace the least recently used process")
	}
	p.pool.startSpare()
}

func TestResultsOfOneProcessStayApart(t *testing.T) {
	p := newPooled(t)
	first := p.use("a")
	got, err := p.run(t.Context(), "a", "SELECT 1 AS n FROM range(200000)")
	if err != nil || got != "n\n"+strings.Repeat("1\n", 200000) {
		t.Errorf("%d bytes, %v, want 200000 rows", len(got), err)
	}
	got, err = p.run(t.Context(), "a", "SELECT if(range < 199999, 1, error('late')) FROM range(200000)")
	if fault.KindOf(err) != fault.Invalid || got == "" {
		t.Errorf("%d bytes, %v, want an error within the result", len(got), err)
	}
	if p.use("a") != first && time.Now().Before(first.expires) {
		t.Error("the process was not reused")
	}
}

func TestProcessesRetire(t *testing.T) {
	const endless = "FROM range(1000000000000)"
	for name, cause := range map[string]func(*pooled, *sandbox){
		"age": func(p *pooled, s *sandbox) {
			s.expires = time.Now()
			p.pool.sweep()
		},
		"short memory": func(p *pooled, _ *sandbox) {
			p.memoryShort = true
			p.use("a")
		},
		"no reuse": func(p *pooled, _ *sandbox) {
			p.pool.mu.idleMax = 0
			p.use("a")
		},
		"memory limit": func(p *pooled, _ *sandbox) {
			_, _ = p.run(t.Context(), "a", "SELECT length(repeat('a', 4000000000))")
		},
		"cancellation": func(p *pooled, _ *sandbox) {
			ctx, cancel := context.WithCancel(t.Context())
			p.onResult = cancel
			_, _ = p.run(ctx, "a", endless)
		},
		"crash": func(p *pooled, s *sandbox) {
			p.onResult = s.kill
			_, _ = p.run(t.Context(), "a", endless)
		},
		"crash while idle": func(p *pooled, s *sandbox) {
			s.kill()
			for err := error(unix.EINTR); errors.Is(err, unix.EINTR); {
				err = unix.Waitid(unix.P_PID, s.cmd.Process.Pid, &unix.Siginfo{}, unix.WEXITED|unix.WNOWAIT, nil)
			}
			p.use("a")
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPooled(t)
			s := p.use("a")
			cause(p, s)
			if !s.hasEnded() {
				t.Error("the process is still running")
			}
		})
	}
}
