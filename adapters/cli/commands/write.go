package commands

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// sample is the JSON format of POST /metrics.
type sample struct {
	Metric    string            `json:"metric_name"`
	Value     json.Number       `json:"value"`
	Timestamp string            `json:"timestamp,omitempty"`
	Tags      map[string]string `json:"tags,omitempty"`
	ID        *string           `json:"id,omitempty"`
}

type writeOptions struct {
	timestamp, id string
	replace       bool
}

func (c *factory) write() *cobra.Command {
	var o writeOptions
	cmd := &cobra.Command{Use: "write METRIC=VALUE [TAG=VALUE...]", Short: "store one sample"}
	cmd.Flags().StringVar(&o.timestamp, "time", "",
		"`time` of the sample, such as 2025-11-27T10:30:00Z or -1h; default: now")
	cmd.Flags().BoolVar(&o.replace, "replace", false,
		"replace the event with this --id, or else all samples of the series at --time that have no ID")
	cmd.Flags().StringVar(&o.id, "id", "", "event `ID`, with which the sample counts once; needs --time")
	c.addZoneFlag(cmd, "--time")
	return c.clientCommand(cmd, o.run)
}

func (o *writeOptions) run(ctx context.Context, s *session) error {
	if o.replace && !s.isSet("time") {
		return fault.Field("--time", "is missing", "the time of the samples to replace")
	}
	name, value, err := assignment(s.args[0], strings.LastIndexByte)
	if err != nil {
		return err
	}
	if _, err := strconv.ParseFloat(value, 64); err != nil {
		return fault.Field("the value", "is "+strconv.Quote(value), "a number, as in cpu_usage=75.5")
	}
	one := sample{Metric: name, Value: json.Number(value), Tags: map[string]string{}}
	if s.isSet("id") {
		one.ID = &o.id
	}
	if s.isSet("time") {
		at, err := s.parseTime(ctx, "time", o.timestamp)
		if err != nil {
			return err
		}
		one.Timestamp = at.String()
	}
	for _, argument := range s.args[1:] {
		key, tag, err := assignment(argument, strings.IndexByte)
		if err != nil {
			return err
		}
		if _, twice := one.Tags[key]; twice {
			return fault.Field("the tag "+strconv.Quote(key), "is given twice", "each tag once")
		}
		one.Tags[key] = tag
	}
	body, err := json.Marshal(one)
	if err != nil {
		return fault.Field("the value", "is "+strconv.Quote(value), "a finite number, as in cpu_usage=75.5")
	}
	req := client.Request{Method: http.MethodPost, Path: "/metrics", Body: body}
	if o.replace {
		req.Query = url.Values{"replace": {"true"}}
	}
	result, err := fetchJSON[struct{ Added, Present, Overwritten, Unknown int }](ctx, s, req)
	if err != nil {
		return err
	}
	switch {
	case result.Overwritten > 0:
		s.notef("it replaces %s", plural(result.Overwritten, "sample"))
	case result.Present > 0:
		s.notef("it was stored already")
	case o.replace && result.Added > 0:
		s.warn([]string{"nothing was replaced, so it is a further sample; time, tags and ID must match exactly"})
	case o.replace && result.Unknown > 0:
		s.notef("it is unknown whether it replaces a sample")
	}
	return s.outf("stored %s", strings.Join(s.args, " "))
}

// assignment splits NAME=VALUE at the equals sign that index finds.
func assignment(text string, index func(string, byte) int) (name, value string, err error) {
	cut := index(text, '=')
	if cut < 1 {
		return "", "", fault.Field("the argument", "is "+strconv.Quote(text),
			"NAME=VALUE, such as cpu_usage=75.5 for the sample or host=web-1 for a tag")
	}
	return text[:cut], text[cut+1:], nil
}

func (c *factory) remove() *cobra.Command {
	cmd := &cobra.Command{
		Use: "rm [METRIC]", Short: "delete a metric, some of its series, or a range of its samples",
		Long:              "With --tag and without METRIC it deletes the series with these tags from all metrics.",
		ValidArgsFunction: c.completeMetrics(),
	}
	c.addRangeFlags(cmd)
	c.addZoneFlag(cmd, "--from and --to")
	c.addTagFlag(cmd)
	c.addYesFlag(cmd)
	id := cmd.Flags().String("id", "", "delete only the event with this `ID`; needs METRIC, --from and --to")
	return c.clientCommand(cmd, func(ctx context.Context, s *session) error { return runRemove(ctx, s, *id) })
}

func runRemove(ctx context.Context, s *session, id string) error {
	if len(s.args) == 0 && s.isSet("id") {
		return fault.Field("--id", "is given without METRIC", "both")
	}
	if len(s.args) == 0 && len(s.flags.tags) == 0 {
		return fault.New(fault.Invalid, "invalid_argument", "rm needs METRIC, --tag or both")
	}
	query := url.Values{}
	for _, bound := range []struct{ flag, value string }{{"from", s.flags.from}, {"to", s.flags.to}} {
		if !s.isSet(bound.flag) {
			continue
		}
		at, err := s.parseTime(ctx, bound.flag, bound.value)
		if err != nil {
			return err
		}
		query.Set(bound.flag, at.String())
	}
	if s.isSet("id") {
		query.Set("id", id)
	}
	if len(s.flags.tags) > 0 || s.isSet("id") {
		return s.removeSeries(ctx, query)
	}
	name := s.args[0]
	count, exact, err := s.countForDeletion(ctx, name, query)
	if fault.KindOf(err) == fault.NotFound && s.flags.yes { // A detached archive may have the metric.
		if _, err := s.sendDeletion(ctx, client.MetricDeletion(name, query), 0); err != nil {
			return err
		}
		return s.outf("%s has no visible samples; the deletion applies to those in the archive", name)
	}
	if err != nil {
		return err
	}
	if count == 0 && exact && len(query) > 0 && !s.canConfirm() {
		return s.outf("%s has no samples in that range, %s; nothing was deleted", name, rangeText(query))
	}
	from, to := query.Get("from"), query.Get("to")
	brief, cancel := context.WithTimeout(ctx, client.PreviewWait)
	defer cancel()
	if from == "" && exact {
		from = s.oldest(brief, name, query)
	}
	if to == "" && exact {
		to = s.newest(brief, name)
	}
	span := "from " + cmp.Or(from, "the oldest") + " to " + cmp.Or(to, "the newest")
	s.notef("%s has %s %s.", name, countOf(count, exact), span)
	if err := s.confirmDeletion(ctx, count, exact); err != nil {
		return err
	}
	deleted, err := s.sendDeletion(ctx, client.MetricDeletion(name, query), count)
	if err != nil {
		return err
	}
	return s.outf("deleted %s of %s %s", deleted, name, span)
}

// rangeText describes the time range of a query that has from, to or both.
func rangeText(query url.Values) string {
	parts := make([]string, 0, len(query))
	for _, end := range sortedKeys(query) {
		parts = append(parts, end+" "+query.Get(end))
	}
	return strings.Join(parts, " ")
}

// oldest describes the start of a range without from, with the time of its first sample if the server reports it.
func (s *session) oldest(ctx context.Context, name string, query url.Values) string {
	query = maps.Clone(query)
	query.Set("metric", name)
	query.Set("limit", "1")
	first, err := fetchJSON[sample](ctx, s, client.Request{Path: "/samples", Query: query})
	return atOf("the oldest", first, err)
}

// newest describes the end of a range without to.
func (s *session) newest(ctx context.Context, name string) string {
	last, err := fetchJSON[sample](ctx, s, client.Request{Path: "/metrics/" + url.PathEscape(name)})
	return atOf("the newest", last, err)
}

func atOf(which string, of sample, err error) string {
	if err != nil || of.Timestamp == "" {
		return which
	}
	return which + " at " + of.Timestamp
}

func (c *factory) addYesFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&c.flags.yes, "yes", "y", false, "do not prompt for confirmation")
}

// confirmIfTerminal is confirm for commands that scripts run without --yes: it prompts only in a terminal.
func (s *session) confirmIfTerminal(ctx context.Context, query string) error {
	if !cli.IsTerminal(s.stdin) {
		return nil
	}
	return s.confirm(ctx, query)
}

func (s *session) canConfirm() bool { return s.flags.yes || cli.IsTerminal(s.stdin) }

// confirm prompts before a destructive action, unless --yes is given. It returns an error unless the user agrees.
func (s *session) confirm(ctx context.Context, prompt string) error {
	if s.flags.yes {
		return nil
	}
	if !cli.IsTerminal(s.stdin) {
		return fault.Field("--yes", "is missing",
			"--yes to confirm, since the command cannot prompt without a terminal")
	}
	s.notef("%s [y/N]", prompt)
	typed := make(chan string, 1)
	go func() { // ends with the process, since the read cannot be canceled
		response, _ := bufio.NewReader(s.stdin).ReadString('\n') // EOF means no
		typed <- strings.ToLower(strings.TrimSpace(response))
	}()
	response := ""
	select {
	case response = <-typed:
	case <-ctx.Done(): // by Ctrl-C
	}
	if response != "y" && response != "yes" {
		return fault.New(fault.Canceled, "not_confirmed", "nothing was deleted")
	}
	return nil
}

// sendDeletion sends a request that deletes samples, and describes how many if the server reports that. It reports
// only finite samples, so a number below that of the preview is not used.
func (s *session) sendDeletion(ctx context.Context, req client.Request, previewed int) (deleted string, err error) {
	deleted = "the samples"
	req.Header = func(h http.Header) {
		s.warn(h.Values("X-RaftMetrics-Warning"))
		if count, err := strconv.Atoi(h.Get("X-RaftMetrics-Deleted")); err == nil && count >= previewed {
			deleted = plural(count, "sample")
		}
	}
	_, err = s.Fetch(ctx, req)
	return deleted, err
}
