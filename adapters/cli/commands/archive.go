package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const archivePath = "/cluster/archive"

// archiveSettings is the body of archive set.
type archiveSettings struct {
	URL       string `json:"url,omitempty"`
	After     string `json:"after,omitempty"`
	KeepLocal string `json:"keep_local,omitempty"`
	Start     bool   `json:"start,omitempty"`
}

type archiveResponse struct {
	archiveSettings
	Role             string
	StartsAt         string `json:"starts_at"`
	FirstDay         string `json:"first_day"`
	ClosedBefore     string `json:"closed_before"`
	WrittenBefore    string `json:"written_before"`
	DroppedBefore    string `json:"dropped_before"`
	Days             int
	DaysBehind       int `json:"days_behind"`
	PendingDeletions int `json:"pending_deletions"`
	Damaged          []string
	Reopening        string
	DaysToTakeOver   int `json:"days_to_take_over"`
	Problem          struct{ Message string }
}

func (a archiveResponse) table() *show.Table {
	t := &show.Table{Columns: []string{"archive", "value"}}
	for _, row := range [][]any{
		{"role", a.Role},
		{"url", a.URL},
		{"archived after", a.After},
		{"kept in shards", a.KeepLocal},
		{"waits for imports until", a.StartsAt},
		{"first day", a.FirstDay},
		{"closed before", a.ClosedBefore},
		{"written before", a.WrittenBefore},
		{"dropped from shards before", a.DroppedBefore},
		{"days", a.Days},
		{"days behind", a.DaysBehind},
		{"deletions to rewrite", a.PendingDeletions},
		{"reopening from", a.Reopening},
		{"days to take over", a.DaysToTakeOver},
		{"damaged", strings.Join(a.Damaged, ", ")},
		{"problem", a.Problem.Message},
	} {
		if row[1] != "" && row[1] != 0 {
			t.Add(row...)
		}
	}
	return t
}

func (c *factory) archive() *cobra.Command {
	status := c.tableCommand(&cobra.Command{Use: "status", Short: "show how far the archive reaches"},
		func(ctx context.Context, s *session) error { return s.printArchive(ctx, http.MethodGet, nil) })
	verify := c.clientCommand(&cobra.Command{
		Use: "verify", Short: "read all archived days back; exit code 0 if they match their checksums",
	}, runArchiveVerify)

	var settings archiveSettings
	set := c.tableCommand(&cobra.Command{
		Use: "set [URL]", Short: "give the cluster an archive, or change its settings",
		Long: "URL is a directory that all nodes share, or s3://bucket/prefix. Closed days accept no more samples, " +
			"so import history first.\nThe URL off removes the archive, if no day has been closed yet.",
	}, func(ctx context.Context, s *session) error { return runArchiveSet(ctx, s, settings) })
	set.Flags().StringVar(&settings.After, "after", "", "`age` at which a day is closed and archived; initially 7d")
	set.Flags().StringVar(&settings.KeepLocal, "keep-local", "",
		"`age` at which an archived day is deleted from the nodes' disks; initially 30d")
	set.Flags().BoolVar(&settings.Start, "start", false, "close days now, without waiting for history to be imported")
	c.addYesFlag(set)

	cmd := &cobra.Command{Use: "archive", Short: "show, configure, verify and repair the archive of old days"}
	cmd.AddCommand(status, set, verify, c.archiveReopen(), c.archiveAdopt(), c.archiveForget(), c.archiveDetach())
	return cmd
}

func (s *session) printArchive(ctx context.Context, method string, body []byte) error {
	_, err := fetchAndPrint(ctx, s, client.Request{Method: method, Path: archivePath, Body: body},
		archiveResponse.table)
	return err
}

func runArchiveSet(ctx context.Context, s *session, settings archiveSettings) error {
	if len(s.args) > 0 {
		settings.URL = s.args[0]
	}
	switch settings {
	case archiveSettings{}:
		return fault.Field("URL", "is missing", "it, --after, --keep-local or --start")
	case archiveSettings{URL: "off"}:
		return s.printArchive(ctx, http.MethodDelete, nil)
	}
	old, err := fetchJSON[archiveResponse](ctx, s, client.Request{Path: archivePath})
	if err != nil {
		return err
	}
	if old.URL == "" || settings.After != "" || settings.Start {
		s.notef("Days older than %s will be closed: samples, imports and backfills for them need archive reopen.",
			cmp.Or(settings.After, old.After, metric.FormatRetention(archive.AfterDefault)))
		if err := s.confirmIfTerminal(ctx, "Continue?"); err != nil {
			return err
		}
	}
	body, err := json.Marshal(settings)
	if err != nil {
		return err
	}
	for {
		err := s.printArchive(ctx, http.MethodPut, body)
		if err == nil || fault.From(err).Code() != "archive_move_unfinished" {
			return err
		}
		progress, _, _ := strings.Cut(fault.From(err).Message(), ";")
		s.notef("%s", progress)
	}
}

func runArchiveVerify(ctx context.Context, s *session) error {
	type verification struct {
		Days    int
		Damaged []struct{ Day, Reason string }
		Months  []string `json:"discarded_months"`
		Next    string
	}
	p := cli.NewProgress(s.stderr, -1)
	defer p.End()
	days, damaged := 0, 0
	for query := (url.Values{}); ; {
		v, err := fetchJSON[verification](ctx, s,
			client.Request{Method: http.MethodPost, Path: archivePath + "/verify", Query: query})
		if err != nil {
			return err
		}
		days, damaged = days+v.Days, damaged+len(v.Damaged)
		for _, d := range v.Damaged {
			if err := s.outf("%s: %s", d.Day, d.Reason); err != nil {
				return err
			}
		}
		for _, month := range v.Months {
			s.notef("The monthly files of %s are missing or damaged; the archive's writer derives them again.", month)
		}
		if v.Next == "" {
			break
		}
		p.Step("verified the days before %s", v.Next)
		query.Set("from", v.Next)
	}
	p.End()
	if damaged > 0 {
		return fault.Newf(
			fault.Corrupt,
			"archive_damaged",
			"damaged: %d of %s",
			damaged,
			show.PluralOf(days, "day", "days"),
		)
	}
	return s.outf("verified %s: all objects match their checksums", show.PluralOf(days, "day", "days"))
}
