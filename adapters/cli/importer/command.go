// Package importer implements the command import: its flags, the reading of its files, its requests and its output.
// application/importing/DESIGN.md describes the checks that it runs.
package importer

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/cli/history"
	"github.com/raftmetrics/raftmetrics/adapters/cli/relabel"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/revision"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// UploaderFactory returns the use case of an import.
type UploaderFactory func(outbound.ImportTarget, outbound.Spool) inbound.Uploader

type importOptions struct {
	newUploader                UploaderFactory
	newResolver                history.ResolverFactory
	file                       samplefile.Options
	from, to                   string
	header                     string
	timeZone, precision        string
	decimalComma, decimalPoint bool
	dryRun, replace, again     bool
	move, once, add, sync      bool
	tags, changingTags         []string // file.Tags has both
	sources                    []string
	normalizeBounds            bool
	typesFrom, typesToken      string
	normalizer                 *relabel.Normalizer
}

// Command returns the command. connect resolves its connection flags to a server.
func Command(
	connect func(cli.ConnectionFlags) (client.Server, error), newUploader UploaderFactory,
	newResolver history.ResolverFactory,
) *cobra.Command {
	o := importOptions{newUploader: newUploader, newResolver: newResolver}
	cmd := &cobra.Command{
		Use:   "import FILE [FILE...]",
		Short: "import samples from files, Prometheus data directories, or standard input (-)",
		Long: "Reads CSV and other tables, JSON, line protocol, the Prometheus text format, " +
			"and the exports of InfluxDB,\n" +
			"VictoriaMetrics and Grafana, also compressed with gzip or zstd. --dry-run shows how a file is parsed.\n" +
			"In a table, the time, value and tag columns are detected from their names and cells. " +
			"Times without an offset are\n" +
			"in UTC unless --time-zone is given.\n" +
			"A Parquet file that export wrote needs --metric, and a native export an admin token.\n" +
			"A Prometheus data directory is only read, so Prometheus can keep running.",
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.dryRun, "dry-run", false, "show the first samples as parsed, and store nothing")
	flags.StringVar(&o.file.Format, "format", "",
		"file `format`: csv, ndjson (any JSON), influx or prometheus; default: detected")
	flags.StringVar(&o.file.Encoding, "encoding", "",
		"`name` of the encoding of text without a byte order mark, such as windows-1252; default: utf-8")
	flags.StringVar(&o.file.Metric, "metric", "",
		"metric `name` for a table; default: its metric_name column, or the names of the value columns")
	flags.StringVar(&o.header, "header", "",
		"comma-separated `names` of all columns of a table without a header, such as time,celsius")
	flags.StringArrayVar(&o.file.Times, "time", nil,
		"time `column` of a table; repeat it for a date and the time of day, or its parts")
	flags.StringArrayVar(&o.file.Values, "value", nil,
		"value `column` of a table; default: value, or all numeric columns that are not tags")
	flags.StringArrayVar(&o.file.Durations, "duration", nil,
		"like --value, for a `column` of durations such as 01:15:00 or 9.6ms, which are stored as seconds")
	flags.StringArrayVar(&o.tags, "tag", nil,
		"tag `column` of a table; default: string columns, and numeric ones such as host_id; '' for none.\n"+
			"Events with the same ID are distinct if they differ in a tag that is named here.\n"+
			"key=value adds a tag to all series instead; {file} in the value is the file's name,\n"+
			"and {database} the database in an export of InfluxDB")
	flags.StringArrayVar(&o.changingTags, "changing-tag", nil,
		"like --tag, for a `column` that can change, such as a status: rows with one ID are one event even if they "+
			"differ in this column")
	flags.StringArrayVar(&o.sources, "source", nil,
		"tag `column` that names the source of a row and never changes, such as account;\n"+
			"stored samples of other sources are neither compared nor deleted")
	flags.BoolVar(&o.sync, "sync", false,
		"treat the input as complete for its period: delete the stored samples of the same source that the input "+
			"lacks; needs an admin token")
	flags.StringVar(&o.file.ID, "id", "", "`column` of a table with event IDs; default: "+metric.EventIDColumn)
	flags.BoolVar(&o.normalizeBounds, "normalize-bounds", false,
		`store le="1" and quantile="1" as "1.0", as scrapes do; for the history of Prometheus 2`)
	flags.StringVar(&o.typesFrom, "types-from", "",
		"with --normalize-bounds: `URL` of the Prometheus that knows which metrics are untyped, and keep their bounds")
	flags.StringVar(&o.typesToken, "prometheus-token", "", "bearer `token` for --types-from")
	flags.StringVar(&o.timeZone, "time-zone", "",
		"`zone` of times without an offset, such as Europe/Rome or +01:00; default: UTC")
	cli.AcceptZoneSpellings(cmd, "time-zone")
	flags.StringVar(&o.file.TimeFormat, "time-format", "",
		"`order` of day, month and year, such as dd/mm/yyyy; excel for spreadsheet serial dates")
	flags.StringVar(&o.file.RepeatedHour, "repeated-hour", "",
		"`which` occurrence is meant in the hour that daylight saving time repeats: first, second, both "+
			"(one row each), or order (by the order of the rows); default: order, if that is unambiguous")
	flags.BoolVar(&o.file.NoComments, "no-comments", false, "rows of a table that begin with # are data")
	flags.BoolVar(&o.file.SkipText, "skip-text", false,
		"skip and count the lines of a table that have text and no number, such as error messages, "+
			"and those that begin with #")
	flags.BoolVar(&o.decimalComma, "decimal-comma", false, "numbers in a table are written as 1.234,5")
	flags.BoolVar(&o.decimalPoint, "decimal-point", false, "numbers in a table are written as 1,234.5")
	flags.StringVar(&o.precision, "precision", "",
		"`unit` of line protocol timestamps: ns, us, ms or s; default: by their magnitude")
	flags.BoolVar(&o.replace, "replace", false,
		"replace stored samples if the input has another value for the same series and time; always on for line "+
			"protocol")
	flags.BoolVar(&o.move, "move", false,
		"if an ID is stored with the same value but other tags or another time, delete the stored event; name the "+
			"columns that change in --changing-tag; needs an admin token")
	flags.StringVar(&o.from, "from", "",
		"start `time` of the period, such as -90d; earlier rows are skipped; default: the first row")
	flags.StringVar(&o.to, "to", "",
		"end `time` of the period, such as now; later rows are skipped; default: the last row")
	flags.BoolVar(&o.once, "once", false,
		"count a row once if several files have it, or if piped input repeats a stored row; with --replace, the last "+
			"file wins")
	flags.BoolVar(&o.add, "add", false,
		"store new rows even if they conflict with stored samples or another file; rows that are already stored "+
			"still count once")
	flags.BoolVar(&o.again, "again", false,
		"store all rows without checks; rows without IDs that were imported before count twice")
	cli.CompleteFlag(cmd, "encoding", cli.CompleteValues("windows-1250", "windows-1251", "windows-1252", "utf-16le"))
	cli.CompleteFlag(cmd, "format", cli.CompleteValues(samplefile.FormatTable, samplefile.FormatJSON,
		samplefile.FormatInflux, samplefile.FormatPrometheus))
	cli.CompleteFlag(cmd, "precision", cli.CompleteValues("ns", "us", "ms", "s"))
	cli.CompleteFlag(cmd, "repeated-hour", cli.CompleteValues(samplefile.RepeatedHours...))
	var connection cli.ConnectionFlags
	connection.AddTo(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		server, err := connect(connection)
		if err != nil {
			return err
		}
		s := &session{
			Client: client.New(server), cmd: cmd, args: args,
			stdin: cmd.InOrStdin(), stdout: cmd.OutOrStdout(), stderr: cmd.ErrOrStderr(),
		}
		defer s.Close()
		return o.run(cmd.Context(), s)
	}
	return cmd
}

func (o *importOptions) hasPlaceholder(name string) bool {
	return slices.ContainsFunc(o.file.Tags, func(tag string) bool { return strings.Contains(tag, name) })
}

// completeFileOptions derives the options for parsing files from the flags.
func (o *importOptions) completeFileOptions(s *session) (err error) {
	switch {
	case o.sync && (o.again || o.move):
		return fault.Field("--sync", "is given with --again or --move", "one of them")
	case o.move && o.again:
		return fault.Field("--move", "is given with --again", "one of them")
	case o.again && (o.once || o.add):
		return fault.Field("--again", "is given with --once or --add", "one of them")
	case o.file.RepeatedHour != "" && !slices.Contains(samplefile.RepeatedHours, o.file.RepeatedHour):
		return fault.Field("--repeated-hour", "is "+o.file.RepeatedHour, "first, second, both or order")
	case o.decimalComma && o.decimalPoint:
		return fault.Field("--decimal-comma", "is given with --decimal-point", "one of them")
	case o.decimalComma:
		o.file.Decimal = ','
	case o.decimalPoint:
		o.file.Decimal = '.'
	}
	o.file.Adds = o.add || o.again
	if s.isSet("header") {
		if o.file.Header, err = samplefile.ParseHeader(o.header); err != nil {
			return err
		}
	}
	if o.file.Zone, err = cli.ParseZone("--time-zone", o.timeZone); err != nil {
		return err
	}
	o.file.Decoders, err = samplefile.NewDecoders(o.precision)
	return err
}

// period returns the times of --from and --to.
func (o *importOptions) period(ctx context.Context, s *session, zone *time.Location) (p revision.Period, _ error) {
	for _, end := range []struct {
		flag, value string
		at          **metric.Timestamp
	}{{"from", o.from, &p.From}, {"to", o.to, &p.To}} {
		if end.value == "" {
			continue
		}
		at, err := s.ParseTime(ctx, end.flag, end.value, zone)
		if err != nil {
			return p, err
		}
		*end.at = &at
	}
	if p.From != nil && p.To != nil && *p.From > *p.To {
		return p, fault.Field("--from", "is after --to", "an earlier time")
	}
	return p, nil
}
