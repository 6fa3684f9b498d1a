package commands

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

type exportOptions struct {
	all, spreadsheet, silences, strict, ids bool
	boundsFrom                              string
}

func (c *factory) export() *cobra.Command {
	var o exportOptions
	cmd := &cobra.Command{
		Use: "export [METRIC]", Short: "print raw samples", ValidArgsFunction: c.completeMetrics(),
		Long: "`raftmetrics import` reads the output. --from and --to select a time range.",
	}
	cmd.Flags().BoolVar(&o.all, "all", false, "export all metrics, as ndjson, native or openmetrics")
	cmd.Flags().StringVar(&o.boundsFrom, "bounds-from", "",
		"with -o openmetrics: spell le and quantile as in this data `directory` of Prometheus 2")
	cmd.Flags().BoolVar(&o.silences, "silences", false, "print the silences instead, for amtool silence import")
	cmd.Flags().BoolVar(&o.spreadsheet, "spreadsheet", false,
		"with -o csv: prefix tags such as =1+1 with ', because spreadsheets run them as formulas")
	cmd.Flags().BoolVar(&o.strict, "strict", false,
		"true: fail if ndjson, csv or parquet omits any data; false: never fail for that; default: fail if native "+
			"histograms are omitted")
	cmd.Flags().BoolVar(&o.ids, "ids", false,
		"with -o csv or parquet: always add the column __id__; default: if the first samples have event IDs")
	c.addOutputFlag(cmd, "output `format`: ndjson, csv, parquet, openmetrics or native (lossless); default: ndjson",
		formatNDJSON, formatCSV, formatParquet, formatOpenMetrics, formatNative)
	c.addFilterFlags(cmd)
	c.addZoneFlag(cmd, "--from, --to and --since")
	return c.clientCommand(cmd, func(ctx context.Context, s *session) error {
		if o.silences {
			return s.exportSilences(ctx)
		}
		return o.run(ctx, s)
	})
}

func (o *exportOptions) run(ctx context.Context, s *session) (err error) {
	query, err := s.filter()
	if err != nil {
		return err
	}
	if err := s.applyZone(ctx, query); err != nil {
		return err
	}
	format, given := s.flags.output, s.isSet("output")
	if given {
		query.Set("format", format)
	}
	if o.ids {
		query.Set("ids", "true")
	}
	switch {
	case o.all == (len(s.args) > 0):
		return fault.Field("the argument", "is missing, or given with --all", "the name of a metric, or --all")
	case o.all && (format == formatCSV || format == formatParquet):
		return fault.Field("--output", "is "+format+" with --all",
			"ndjson, native or openmetrics, because the other formats lack metric names")
	case o.boundsFrom != "" && format != formatOpenMetrics:
		return fault.Field("--bounds-from", "is given without -o openmetrics", "both")
	case (format == formatParquet || format == formatNative) && cli.IsTerminal(s.stdout):
		return fault.Field("--output", "is "+format+" in a terminal",
			"a file: raftmetrics export … -o "+format+" > FILE")
	}
	out := s.rawOutput()
	defer func() { err = errors.Join(err, out.Close()) }()
	var samples io.Writer = out
	if o.spreadsheet {
		if format != formatCSV {
			return errSpreadsheetWithoutCSV
		}
		sheet := newSheet(out)
		defer func() { err = errors.Join(err, sheet.close()) }()
		samples = sheet
	}
	names := s.args
	if o.all {
		names, err = s.allMetricNames(ctx, query.Get("from"))
	} else {
		err = s.checkMetric(ctx, names[0])
	}
	if err != nil {
		return err
	}
	if err := s.rejectWildcards(ctx, query.Get("from")); err != nil {
		return err
	}
	progress := s.stderr
	if cli.IsTerminal(s.stdout) {
		progress = io.Discard // the samples are on the screen
	}
	p := cli.NewProgress(progress, -1)
	defer p.End()
	if format == formatOpenMetrics {
		e := &openMetricsExport{session: s, options: o, out: bufio.NewWriter(samples), progress: p}
		return e.run(ctx, names)
	}
	if format == formatNative {
		return s.exportNative(ctx, query, names, p, samples)
	}
	omitted := omissions{}
	for _, name := range names {
		p.Step("export %s", name)
		query.Set("metric", name)
		if err := s.copySamples(ctx, client.WithLiteralTags(query), p, samples, omitted); err != nil {
			return err
		}
	}
	p.End()
	return o.reportOmitted(s, omitted)
}

// omissions has, for each kind of data that an export lacks, the metrics that have it.
type omissions map[string][]string

func (o omissions) add(name string, h http.Header) {
	for kind := range strings.SplitSeq(h.Get("X-RaftMetrics-Omitted"), ", ") {
		if kind != "" && !slices.Contains(o[kind], name) {
			o[kind] = append(o[kind], name)
		}
	}
}

func (o *exportOptions) reportOmitted(s *session, omitted omissions) error {
	if len(omitted) == 0 {
		return nil
	}
	parts := make([]string, 0, len(omitted))
	for _, kind := range sortedKeys(omitted) {
		parts = append(parts, "the "+kind+" of "+show.Abbreviate(omitted[kind]))
	}
	message := "the export lacks " + strings.Join(parts, " and ") +
		", so PromQL results can differ after an import; -o native holds everything"
	if len(omitted["native histograms"]) > 0 && !s.isSet("strict") {
		return fault.New(fault.Unprocessable, "export_incomplete", message+", and --strict=false accepts the loss")
	}
	if o.strict {
		return fault.New(fault.Unprocessable, "export_incomplete", message)
	}
	s.warn([]string{message})
	return nil
}

// checkMetric returns an error if the metric does not exist. It needs no archive for one that the shards have.
func (s *session) checkMetric(ctx context.Context, name string) error {
	found, err := fetchJSON[listing](ctx, s,
		client.Request{Path: "/series", Query: url.Values{"metric": {name}, "list": {"metrics"}}})
	if err == nil && len(found.Metrics) == 0 {
		err = fault.Newf(fault.NotFound, "metric_not_found", "no metric is called %q; `%s ls` lists them",
			name, cli.Name())
	}
	return err
}

var errColumnsChanged = fault.New(fault.Conflict, "export_incomplete",
	"later samples have event IDs, or tag keys changed during the export; export again with --ids, or as ndjson")

// pageSamples is the size of a page of samples. Tests lower it.
var pageSamples = 200_000

// copySamples writes all samples that a query selects: series by series if they fit into one response, and otherwise in
// pages by time.
func (s *session) copySamples(
	ctx context.Context, query url.Values, p *cli.Progress, out io.Writer, omitted omissions,
) error {
	var header string
	table := parquetJoiner{out: out}
	write := func(page client.Page) error {
		omitted.add(query.Get("metric"), page.Header)
		body := bufio.NewReader(p.Reader(page.Body))
		switch format := query.Get("format"); {
		case format == formatParquet && (page.Next != "" || table.writer != nil):
			return table.add(body, page.Next == "")
		case format == formatCSV && (page.Next != "" || header != ""):
			line, err := body.ReadString('\n')
			if header == "" && err == nil {
				header = line
				_, err = io.WriteString(out, line)
			}
			if err != nil || line != header {
				return cmp.Or[error](err, errColumnsChanged)
			}
		}
		_, err := body.WriteTo(out)
		return err
	}
	err := s.EachPage(ctx, query, 0, write)
	tooLarge := []string{"too_many_samples", "question_too_large", "question_memory", "query_timeout"}
	if err != nil && slices.Contains(tooLarge, fault.From(err).Code()) {
		return s.EachPage(ctx, query, pageSamples, write)
	}
	return err
}
