package commands

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	formNDJSON  = samplefile.FormatJSON
	formParquet = "parquet"
	formArrow   = "arrow"
)

// Decoders read samples and rules as the server does. They are not safe for concurrent use.
type Decoders struct {
	// Rules counts what is in a rule file. Its errors have the name of the file and the line.
	Rules  func(file string, text []byte) (groups, rules int, err error)
	JSON   func() (samplefile.Decoder, error)
	Influx func(precision string) (samplefile.Decoder, error)
}

func (c connector) importing() cli.Command {
	return cli.Command{
		Name: "import", Arguments: []string{"FILE"}, Short: "store the samples in a file, of Prometheus' data directory, or of standard input with -",
		Long: "Reads CSV and other tables with a header, JSON, line protocol, Prometheus' text format, and what InfluxDB, VictoriaMetrics and\n" +
			"Grafana export; also compressed by gzip or zstd. --dry-run shows how a file is understood.\n" +
			"In a table the columns with the time, with values and with tags are found by their names and cells. Times without an offset are\n" +
			"in UTC, unless --time-zone is given.\n" +
			"Of the data directory of Prometheus it only reads, so the server may go on.",
		Options: with(
			cli.Option{Name: "DRY_RUN", Flag: true, Switch: true, Help: "show the first samples as understood, and store nothing"},
			cli.Option{
				Name: "FORMAT", Flag: true, Help: "`form` of the file: csv, ndjson (any JSON), influx or prometheus; default: by its content",
				Complete: cli.Values(samplefile.FormatTable, samplefile.FormatJSON, samplefile.FormatInflux, samplefile.FormatPrometheus),
			},
			cli.Option{Name: "METRIC", Flag: true, Help: "`name` of the metric in a table; default: its column metric_name, or the names of the columns with values"},
			cli.Option{Name: "TIME", Flag: true, Repeated: true, Help: "`column` of a table with the time; twice for date and time of day"},
			cli.Option{Name: "VALUE", Flag: true, Repeated: true, Help: "`column` of a table with values; default: value, or all with numbers that are no tags"},
			cli.Option{Name: "TAG", Flag: true, Repeated: true, Help: "`column` of a table with a tag; default: those with texts, and with numbers such as host_id"},
			cli.Option{Name: "TIME_ZONE", Flag: true, Help: "`zone` of times without an offset, such as Europe/Rome or +01:00; default: UTC"},
			cli.Option{Name: "TIME_FORMAT", Flag: true, Help: "`order` of day, month and year, such as dd/mm/yyyy; excel for days as a spreadsheet counts them"},
			cli.Option{Name: "DECIMAL_COMMA", Flag: true, Switch: true, Help: "numbers in a table are written as 1.234,5"},
			cli.Option{Name: "DECIMAL_POINT", Flag: true, Switch: true, Help: "numbers in a table are written as 1,234.5"},
			cli.Option{Name: "PRECISION", Flag: true, Help: "`unit` of the times in line protocol: ns, us, ms or s; default: by their size", Complete: cli.Values("ns", "us", "ms", "s")},
			cli.Option{Name: "REPLACE", Flag: true, Switch: true, Help: "replace the values that are stored for the same series and times; always so for line protocol"},
			cli.Option{Name: "FROM", Flag: true, Help: "`time` of the first sample of a data directory, such as -90d; default: the oldest"},
			cli.Option{Name: "TO", Flag: true, Help: "`time` of the last one; default: the newest"},
			cli.Option{Name: "AGAIN", Flag: true, Switch: true, Help: "store everything, also what was imported before"},
		),
		Run: c.run(c.runImport),
	}
}

func (c connector) runImport(ctx context.Context, s *session) (err error) {
	if info, err := os.Stat(s.Arguments[0]); err == nil && info.IsDir() {
		return s.importHistory(ctx, s.Arguments[0])
	}
	for _, option := range []string{"FROM", "TO"} {
		if s.Flags[option] != "" {
			return fault.Field("--"+strings.ToLower(option), "is given for a file", "it for the data directory of Prometheus")
		}
	}
	options, err := c.fileOptions(ctx, s)
	if err != nil {
		return err
	}
	in, err := openInput(s, options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	if s.Flags["DRY_RUN"] != "" {
		return s.showFile(ctx, in)
	}
	return s.storeFile(ctx, in)
}

// fileOptions returns what the user has said about the file.
func (c connector) fileOptions(ctx context.Context, s *session) (o samplefile.Options, err error) {
	o = samplefile.Options{
		Name: s.Arguments[0], Format: s.Flags["FORMAT"], Metric: s.Flags["METRIC"], Times: s.Lists["TIME"], Values: s.Lists["VALUE"], Tags: s.Lists["TAG"],
		TimeFormat: s.Flags["TIME_FORMAT"],
		TagsOf:     func(name string) ([]string, bool) { return s.tagsOf(ctx, name) },
	}
	if o.Zone, err = zoneOf(s.Flags["TIME_ZONE"]); err != nil {
		return o, err
	}
	comma, point := s.Flags["DECIMAL_COMMA"] != "", s.Flags["DECIMAL_POINT"] != ""
	switch {
	case comma && point:
		return o, fault.Field("--decimal-comma", "is given with --decimal-point", "one of them")
	case comma:
		o.Decimal = ','
	case point:
		o.Decimal = '.'
	}
	if o.JSON, err = c.decoders.JSON(); err != nil {
		return o, err
	}
	o.Influx, err = c.decoders.Influx(s.Flags["PRECISION"])
	return o, err
}

// zoneOf returns the time zone of an option: its name, or an offset. It is nil without one.
func zoneOf(text string) (*time.Location, error) {
	if text == "" {
		return nil, nil // the file may say it
	}
	for _, layout := range []string{"-07:00", "-0700", "-07"} {
		if at, err := time.Parse(layout, text); err == nil {
			_, offset := at.Zone()
			return time.FixedZone(text, offset), nil
		}
	}
	zone, err := time.LoadLocation(text)
	if err != nil || text == "Local" {
		return nil, fault.Field("--time-zone", "is "+text, "a place such as Europe/Rome, or an offset such as +01:00")
	}
	return zone, nil
}

// input is a file, or standard input, which can be read once.
type input struct {
	*samplefile.File
	path     string
	stream   bool
	influx   samplefile.Decoder
	json     samplefile.Decoder
	modified metric.Timestamp // the time of samples without one, unless it is a stream
	progress *cli.Progress
	counted  bool // whether progress shows the pass through the file
}

func openInput(s *session, o samplefile.Options) (in *input, err error) {
	in = &input{path: s.Arguments[0], stream: true, influx: o.Influx, json: o.JSON}
	from, size := s.In, int64(-1)
	if in.path != "-" {
		file, err := os.Open(in.path)
		if err != nil {
			return nil, err
		}
		defer func() {
			if !in.stream {
				err = errors.Join(err, file.Close())
			}
		}()
		info, err := file.Stat()
		if err != nil {
			return nil, err
		}
		if from = file; info.Mode().IsRegular() { // or it is a pipe, which ends with the command
			in.stream, size = false, info.Size()
			if in.modified, err = metric.TimestampOf(info.ModTime()); err != nil {
				return nil, err
			}
		}
	}
	in.progress = cli.NewProgress(s.Progress, size)
	if in.stream {
		in.File, err = samplefile.Stream(from, o)
	} else {
		in.File, err = samplefile.Open(in.open, o)
	}
	return in, err
}

func (in *input) open() (io.ReadCloser, error) {
	file, err := os.Open(in.path)
	if err != nil || !in.counted {
		return file, err
	}
	return struct {
		io.Reader
		io.Closer
	}{in.progress.Reader(file), file}, nil
}

// next returns the next sample. One without a time takes that of the file.
func (in *input) next() (samplefile.Sample, error) {
	one, err := in.Next()
	if err == nil && !one.Timed() && !in.stream {
		at := one.At(in.modified)
		one.Observation, err = metric.NewObservationAt(at.Series(), at.Timestamp(), at.Value())
	}
	return one, err
}

// each goes through all samples from the beginning.
func (in *input) each(use func(index int, one samplefile.Sample) error) error {
	if err := in.Restart(); err != nil {
		return err
	}
	for index := 0; ; index++ {
		one, err := in.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = use(index, one)
		}
		if err != nil {
			return err
		}
	}
}
