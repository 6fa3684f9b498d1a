package commands

import (
	"context"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// backlogPoll is the interval at which flush polls the backlog of the nodes.
const backlogPoll = 2 * time.Second

func (c *factory) flush() *cobra.Command {
	return c.clientCommand(&cobra.Command{
		Use: "flush", Short: "flush recent samples to the shard files on all nodes",
		Long: "The command also waits until older days are moved to immutable files, and deleted samples are erased " +
			"from the disks.\nIt keeps waiting as long as the nodes make progress.",
	}, func(ctx context.Context, s *session) error { return runFlush(ctx, s, backlogPoll) })
}

// runFlush requests a flush. The server ends a request after a fixed time, although the nodes continue, so it is
// repeated as long as each one leaves a smaller backlog.
func runFlush(ctx context.Context, s *session, poll time.Duration) error {
	f := &flushing{session: s, poll: poll}
	defer f.endProgress()
	err := f.request(ctx)
	for before := f.peak; isUnfinishedFlush(err) && f.backlog < before; {
		before = f.backlog
		err = f.request(ctx)
	}
	if err != nil {
		return err
	}
	f.endProgress()
	return s.outf("all samples are in the files of every node")
}

func isUnfinishedFlush(err error) bool {
	return err != nil && (fault.KindOf(err) == fault.Timeout || fault.From(err).Code() == "not_flushed")
}

// flushing follows the backlog of all nodes during a flush.
type flushing struct {
	session  *session
	poll     time.Duration
	progress *cli.Progress // nil until there is a backlog
	backlog  show.Bytes    // at the last poll
	peak     show.Bytes
}

// request sends one request for a flush, and polls the backlog until it has the response.
func (f *flushing) request(ctx context.Context) error {
	done := make(chan error, 1)
	go func() {
		_, err := f.session.Fetch(ctx, client.Request{Method: http.MethodPost, Path: "/cluster/flush"})
		done <- err
	}()
	ticker := time.NewTicker(f.poll)
	defer ticker.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-ticker.C:
			f.pollBacklog(ctx)
		}
	}
}

func (f *flushing) pollBacklog(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	c, err := fetchJSON[clusterResponse](ctx, f.session, client.Request{Path: "/cluster"})
	if err != nil {
		return // The flush itself reports what is wrong with the server.
	}
	var seal, erase show.Bytes
	for _, n := range c.Nodes {
		seal += n.Sealed.SealBacklog
		erase += n.Sealed.EraseBacklog
	}
	if seal+erase == f.backlog {
		return
	}
	if f.progress == nil {
		f.progress = cli.NewProgress(f.session.stderr, -1)
	}
	doneBefore := f.peak - f.backlog
	f.backlog = seal + erase
	f.peak = max(f.peak, f.backlog)
	f.progress.Step("%v to seal, %v to erase", seal, erase)
	f.progress.Expect(int64(f.peak))
	f.progress.Count(int64(f.peak - f.backlog - doneBefore))
}

func (f *flushing) endProgress() {
	if f.progress != nil {
		f.progress.End()
	}
}
