package commands

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/prove"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const (
	// proveInterval is the pause between two batches of a series.
	proveInterval = 20 * time.Millisecond
	// proveReportInterval is the interval between progress lines.
	proveReportInterval = 5 * time.Second
	// proveRemoveMax bounds the deletion of the written samples.
	proveRemoveMax = 30 * time.Second
)

type proveOptions struct {
	duration string
	keep     bool
}

func (c *factory) prove() *cobra.Command {
	var o proveOptions
	cmd := &cobra.Command{
		Use: "prove [URL...]", Short: "write numbered samples while you kill nodes, then check that none is lost",
		Long: "It works with any store that accepts Prometheus remote write and serves PromQL. " +
			"Give the URLs of several nodes, so\n" +
			"that it can fail over. Meanwhile kill, partition or restart whatever you like; " +
			"Ctrl-C stops writing and counts.\n" +
			"The exit code is 1 if an acknowledged sample is missing or duplicated.",
		RunE: func(cmd *cobra.Command, args []string) error { return c.runProve(cmd, args, o) },
	}
	cmd.Flags().StringVar(&o.duration, "for", "", "`duration` of the writing; default: 1m")
	cmd.Flags().BoolVar(&o.keep, "keep", false, "leave the samples in the store")
	c.flags.AddTo(cmd)
	return cmd
}

// stores returns a client for each URL, or for the server that the flags select.
func (c *factory) stores(urls []string) (list []*client.Client, err error) {
	if len(urls) == 0 {
		urls = []string{""}
	}
	for _, address := range urls {
		flags := c.flags.ConnectionFlags
		flags.Server = cmp.Or(address, flags.Server)
		server, err := c.connect(flags)
		if err != nil {
			return list, err
		}
		list = append(list, client.New(server))
	}
	return list, nil
}

func (c *factory) runProve(cmd *cobra.Command, args []string, o proveOptions) (err error) {
	ctx := cmd.Context()
	length := time.Minute
	if cmd.Flags().Changed("for") {
		span, err := calendar.ParseWindow(o.duration)
		if err != nil {
			return fault.Field("--for", "is "+o.duration, "a span such as 30s, 10m or 1h")
		}
		length = time.Duration(span.Width()) * time.Microsecond
	}
	stores, err := c.stores(args)
	for _, one := range stores {
		defer one.Close()
	}
	if err != nil {
		return err
	}
	s := c.newSession(cmd, args, stores[0])
	own, err := s.isOwn(ctx)
	if err != nil {
		return err
	}
	p := prove.New(prove.Config{
		Stores: stores, Metric: "raftmetrics_prove_" + strings.ToLower(rand.Text()[:8]),
		Interval: proveInterval, Own: own,
	})
	s.notef("Writing for %s. Kill, partition or restart whatever you like; Ctrl-C stops writing and counts.", length)
	writing, stop := context.WithTimeout(ctx, length)
	defer stop()
	done := make(chan error, 1)
	go func() { done <- p.Write(writing) }()
	report := time.NewTicker(proveReportInterval)
	defer report.Stop()
	for ended := false; !ended; {
		select {
		case err := <-done:
			if err != nil {
				return err
			}
			ended = true
		case <-report.C:
			r := p.Result()
			s.notef("%s acknowledged, %s failed and repeated",
				plural(r.Acknowledged, "sample"), plural(r.Failures, "request"))
		}
	}
	after := context.WithoutCancel(ctx) // Ctrl-C ended the writing only
	found := p.Count(after)
	if !o.keep {
		after, cancel := context.WithTimeout(after, proveRemoveMax)
		defer cancel()
		if err := p.Remove(after); err != nil {
			s.notef("The written samples were not deleted: %v", err)
		}
	}
	return errors.Join(s.printProof(found), verdict(found))
}

// isOwn reports whether the store is RaftMetrics.
func (s *session) isOwn(ctx context.Context) (own bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, proveRemoveMax)
	defer cancel()
	_, err = s.Do(ctx, client.Request{Path: "/health", Accept: client.AnyStatus}, func(body io.Reader) error {
		var response struct {
			ID string `json:"cluster_id"`
		}
		own = json.NewDecoder(body).Decode(&response) == nil && response.ID != ""
		return nil
	})
	if err != nil && fault.From(err).Code() == client.CodeBadResponse {
		return false, nil
	}
	return own, err
}

func (s *session) printProof(r prove.Result) error {
	lines := fmt.Sprintf("acknowledged    %d samples\nmissing         %d\ncounted twice   %d\n",
		r.Acknowledged, r.Missing, r.Twice)
	lines += fmt.Sprintf("contradictions  %d in %d queries\n", r.Contradictions, r.Queries)
	if n := len(r.Seen); n > 0 {
		late, _ := slices.BinarySearch(r.Seen, 1)
		lines += fmt.Sprintf("seen at once    %d of %d times", late, n)
		if late < n {
			lines += ", at the latest after " + short(r.Seen[n-1])
		}
		lines += "\n"
	}
	lines += fmt.Sprintf("longest pause   %s without an acknowledgement; %d requests failed and were repeated",
		short(r.LongestPause), r.Failures)
	return s.outf("%s", lines)
}

func short(d time.Duration) string { return d.Round(100 * time.Microsecond).String() }

// verdict returns an error if the store lost or duplicated samples, or if that could not be checked.
func verdict(r prove.Result) error {
	switch {
	case r.Acknowledged == 0:
		return errors.New("no sample was acknowledged")
	case r.Unknown != nil:
		return fmt.Errorf("not all samples could be counted: %w", r.Unknown)
	case r.Missing > 0 || r.Twice > 0:
		return fmt.Errorf("%s missing, %d counted twice", plural(r.Missing, "acknowledged sample"), r.Twice)
	}
	return nil
}
