package cluster

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/node"
	"github.com/raftmetrics/raftmetrics/tests/support/tool"
)

// sender is a running program of the tutorial "Send from your program".
type sender struct {
	*exec.Cmd
	orders io.WriteCloser
	log    string
}

func startSender(ctx context.Context, t *testing.T, f *fleet.Fleet, command []string) sender {
	t.Helper()
	var urls []string
	for _, n := range f.Nodes {
		urls = append(urls, n.Client.URL())
	}
	s := sender{Cmd: exec.CommandContext(ctx, command[0], command[1:]...), log: filepath.Join(t.TempDir(), "log")}
	s.Env = []string{
		"PATH=" + os.Getenv("PATH"), "RAFTMETRICS_NODES=" + strings.Join(urls, ","), "AUTH_TOKEN=" + node.Token,
	}
	log, err := os.Create(s.log)
	must(t, err)
	s.Stdout, s.Stderr = log, log
	s.orders, err = s.StdinPipe()
	must(t, err)
	must(t, s.Start())
	must(t, log.Close())
	return s
}

func (s sender) order(t *testing.T, number int, at time.Time, customer string) {
	t.Helper()
	_, err := fmt.Fprintf(s.orders, `{"number":%d,"time":%q,"customer":%q,"cents":%[1]d}`+"\n",
		number, at.Format(time.RFC3339), customer)
	must(t, err)
}

func (s sender) awaitOutput(t *testing.T, want string) {
	t.Helper()
	must(t, fleet.Await(t.Context(), healMax, func(context.Context) error {
		log, err := os.ReadFile(s.log)
		if err == nil && !strings.Contains(string(log), want) {
			return fmt.Errorf("%s has printed\n%swant %q", s.Args, log, want)
		}
		return err
	}))
}

// TestTutorialSendersCountExactly kills the senders' node while they write, and then a second one.
func TestTutorialSendersCountExactly(t *testing.T) {
	t.Parallel()
	const batch = 1000
	commands := tool.Senders(t)
	f := form(t, 2, "RETENTION=30d")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var senders []sender
	for _, command := range commands {
		senders = append(senders, startSender(ctx, t, f, command))
	}
	orders, at := 0, time.Now().Add(-time.Hour)
	feed := func(count int) {
		for range count {
			for _, s := range senders {
				orders++
				s.order(t, orders, at, fmt.Sprint("customer-", orders%100))
			}
		}
	}
	feed(3 * batch)
	f.Nodes[0].Kill()
	feed(2 * batch)
	must(t, fleet.Await(ctx, healMax, func(ctx context.Context) error {
		var stored struct{ Aggregations struct{ Count int } }
		err := f.Nodes[2].Client.Get(ctx, "/aggregate", &stored, "metric", "order_cents")
		if err == nil && stored.Aggregations.Count != orders {
			return fmt.Errorf("%d orders are stored, want %d", stored.Aggregations.Count, orders)
		}
		return err
	}))
	f.Nodes[1].Kill()
	feed(batch)
	for _, s := range senders {
		s.awaitOutput(t, "retrying after "+f.Nodes[2].Client.URL()+": 503")
	}
	must(t, f.Nodes[0].Launch(t.Context()))
	feed(batch / 2)
	for _, s := range senders {
		s.order(t, 0, at.AddDate(-1, 0, 0), "late")
		must(t, s.orders.Close())
		if err := s.Wait(); s.ProcessState.ExitCode() != 1 {
			t.Errorf("%s: %v, want the exit code 1 for its expired order", s.Args, err)
		}
		s.awaitOutput(t, "rejected 0: timestamp_expired\n")
	}
	total := fmt.Sprintf("%d orders, %d cents\n", orders, orders*(orders+1)/2)
	senders[len(senders)-1].awaitOutput(t, total)
	t.Log(total)
}
