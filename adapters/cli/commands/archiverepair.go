package commands

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const (
	// archivePoll is the interval at which a command checks whether the cluster has finished its work.
	archivePoll = 250 * time.Millisecond
	// archiveTroubleMax is how long it keeps waiting while the archive has a problem and makes no progress.
	archiveTroubleMax = 30 * time.Second
	// adoptTimeout is how long the server may compare days.
	adoptTimeout = "15m"
)

type affectedDay struct {
	Day            string
	Effect         inbound.DayEffect
	StoreSamples   *int64 `json:"store_samples"`
	ClusterSamples *int64 `json:"cluster_samples"`
}

// archiveChange is a command that shows which days it affects before it asks.
type archiveChange struct {
	path         string
	query        url.Values
	note, prompt string
	waits        bool // for the work that it begins
}

// archiveChangeCommand completes a command whose change depends on its arguments.
func (c *factory) archiveChangeCommand(cmd *cobra.Command, change func(*session) archiveChange) *cobra.Command {
	dryRun := cmd.Flags().Bool("dry-run", false, "show the affected days, and change nothing")
	c.addYesFlag(cmd)
	return c.tableCommand(cmd, func(ctx context.Context, s *session) error {
		change := change(s)
		if *dryRun {
			preview, err := fetchAndPrint(ctx, s, change.previewRequest(), archivePreview.table)
			s.warn(preview.Warnings)
			return err
		}
		return change.run(ctx, s)
	})
}

func (c *factory) archiveReopen() *cobra.Command {
	return c.archiveChangeCommand(&cobra.Command{
		Use: "reopen DAY", Short: "open a closed day, and all later ones, for imports, corrections and backfills",
		Long: "DAY is a date in UTC, such as 2026-01-02. The nodes load these days from the archive if necessary.",
	}, func(s *session) archiveChange {
		return archiveChange{
			path: "/reopen", query: url.Values{"from": {s.args[0]}}, prompt: "Reopen the days?", waits: true,
			note: "The days from " + s.args[0] + " on will accept samples, and take space in the shards. When you " +
				"are done, " + cli.Name() + " archive set --start archives them again.",
		}
	})
}

func (c *factory) archiveForget() *cobra.Command {
	return c.archiveChangeCommand(&cobra.Command{
		Use: "forget DAYS", Short: "drop days from the archive, so that queries no longer need their files",
		Long: "DAYS is a date in UTC, or a range such as 2026-01-02..2026-01-05. Days that the nodes still store " +
			"locally are not affected.",
	}, func(s *session) archiveChange {
		first, last, isRange := strings.Cut(s.args[0], "..")
		if !isRange {
			last = first
		}
		return archiveChange{
			path: "/forget", query: url.Values{"from": {first}, "to": {last}}, prompt: "Give up the days?",
			note: "Queries will find no sample in the days that are lost.",
		}
	})
}

func (c *factory) archiveDetach() *cobra.Command {
	return c.archiveChangeCommand(&cobra.Command{
		Use: "detach", Short: "disconnect the archive; the cluster loses the days that are only in the archive",
	}, func(*session) archiveChange {
		return archiveChange{
			path: "/detach", prompt: "Detach the archive?",
			note: "The cluster will have only the days in its shards, and no archive. The store is not changed.",
		}
	})
}

func (c *factory) archiveAdopt() *cobra.Command {
	cmd := &cobra.Command{
		Use: "adopt", Short: "make this cluster the only one that may write to the archive",
	}
	cmd.Flags().String("keep", "",
		"the `side` to keep if the cluster and the archive differ on a day: cluster or store")
	cli.CompleteFlag(cmd, "keep", cli.CompleteValues(string(inbound.ClusterSide), string(inbound.StoreSide)))
	return c.archiveChangeCommand(cmd, func(s *session) archiveChange {
		query := url.Values{"timeout": {adoptTimeout}}
		s.forward(query, "keep")
		return archiveChange{
			path: "/adopt", query: query, prompt: "Adopt the archive?", waits: true,
			note: "The former writer will archive no more days. Versions that do not count here stay pinned.",
		}
	})
}

type archivePreview struct {
	Affected []affectedDay
	Warnings []string
}

func (p archivePreview) table() *show.Table {
	t := &show.Table{Columns: []string{"day", "effect", "samples in the store", "in the cluster"}}
	count := func(n *int64, otherwise string) any {
		if n == nil {
			return otherwise
		}
		return *n
	}
	for _, d := range p.Affected {
		t.Add(d.Day, string(d.Effect), count(d.StoreSamples, "unknown"), count(d.ClusterSamples, ""))
	}
	return t
}

func (c archiveChange) previewRequest() client.Request {
	query := url.Values{"dry_run": {"true"}}
	maps.Copy(query, c.query)
	return client.Request{Method: http.MethodPost, Path: archivePath + c.path, Query: query}
}

func (c archiveChange) run(ctx context.Context, s *session) error {
	if _, err := s.outputFormat(); err != nil {
		return err
	}
	preview, err := fetchJSON[archivePreview](ctx, s, c.previewRequest())
	switch {
	case err != nil:
		return err
	case len(preview.Affected) == 0:
		s.notef("No day that only the store has is affected.")
	default:
		if err := preview.table().Text(s.stderr); err != nil {
			return err
		}
	}
	differs := func(d affectedDay) bool { return d.Effect == inbound.DayDiffers }
	if slices.ContainsFunc(preview.Affected, differs) && !c.query.Has("keep") {
		return fault.Field("--keep", "is missing", "cluster or store: the side that counts in the days that differ")
	}
	if slices.ContainsFunc(preview.Affected, func(d affectedDay) bool { return d.Effect == inbound.DayPurged }) {
		s.notef("In the purged days, the store will lose the samples that this cluster has deleted, forgotten or " +
			"expired, even by a retention that was lifted since. To keep them, adopt from a new cluster.")
	}
	s.warn(preview.Warnings)
	s.notef("%s", c.note)
	if err := s.confirm(ctx, c.prompt); err != nil {
		return err
	}
	status, err := fetchJSON[archiveResponse](ctx, s,
		client.Request{Method: http.MethodPost, Path: archivePath + c.path, Query: c.query})
	if err == nil && c.waits && status.isMovingDays() {
		s.notef("Waiting for the cluster, which continues if you interrupt this command.")
		err = s.awaitArchive(ctx, status)
	}
	if err != nil {
		return err
	}
	return s.printArchive(ctx, http.MethodGet, nil)
}

func (a archiveResponse) isMovingDays() bool {
	return a.Reopening != "" || (a.DaysToTakeOver > 0 && a.Role == string(archive.Writer))
}

// awaitArchive waits until no days are being reopened or taken over.
func (s *session) awaitArchive(ctx context.Context, status archiveResponse) error {
	p := cli.NewProgress(s.stderr, -1)
	defer p.End()
	healthy := time.Now()
	for status.isMovingDays() {
		if err := client.Pause(ctx, archivePoll); err != nil {
			return err
		}
		next, err := fetchJSON[archiveResponse](ctx, s, client.Request{Path: archivePath})
		if err != nil {
			return err
		}
		moved := next.DroppedBefore != status.DroppedBefore
		if moved {
			p.Step("the shards have the days from %s on", next.DroppedBefore)
		}
		if moved || next.Problem.Message == "" {
			healthy = time.Now()
		} else if time.Since(healthy) > archiveTroubleMax {
			return fault.New(fault.Unavailable, "archive_failing", "the cluster keeps trying: "+next.Problem.Message)
		}
		status = next
	}
	return nil
}
