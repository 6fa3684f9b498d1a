package commands

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

const (
	formatNDJSON  = samplefile.FormatJSON
	formatParquet = samplefile.FormatParquet
	formatNative  = samplefile.FormatNative
	formatArrow   = "arrow"
)

// Decoders parse samples and rules as the server does. They are not safe for concurrent use.
type Decoders struct {
	// Rules validates a rule file and returns its groups. Its errors include the file name and line.
	Rules  func(file string, text []byte) ([]rule.Group, error)
	JSON   func() (samplefile.Decoder, error)
	Influx func(precision string) (samplefile.Decoder, error)
}

type importOptions struct {
	decoders                   Decoders
	file                       samplefile.Options
	timeZone, precision        string
	decimalComma, decimalPoint bool
	dryRun, replace, again     bool
	normalizeBounds            bool
	typesFrom, typesToken      string
	normalizer                 *normalizer
	imported                   []importedFile
}

func (c *factory) importCommand() *cobra.Command {
	o := importOptions{decoders: c.decoders}
	cmd := &cobra.Command{
		Use:   "import FILE [FILE...]",
		Short: "import samples from files, Prometheus data directories, or standard input (-)",
		Long: "Reads CSV and other tables with a header, JSON, line protocol, the Prometheus text format, " +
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
	flags.StringVar(&o.file.Metric, "metric", "",
		"metric `name` for a table; default: its metric_name column, or the names of the value columns")
	flags.StringArrayVar(&o.file.Times, "time", nil, "time `column` of a table; give it twice for date and time of day")
	flags.StringArrayVar(&o.file.Values, "value", nil,
		"value `column` of a table; default: value, or all numeric columns that are not tags")
	flags.StringArrayVar(&o.file.Tags, "tag", nil,
		"tag `column` of a table; default: string columns, and numeric ones such as host_id.\n"+
			"key=value adds a tag to all series instead; {file} in the value is the file's name")
	flags.BoolVar(&o.normalizeBounds, "normalize-bounds", false,
		`store le="1" and quantile="1" as "1.0", as scrapes do; for the history of Prometheus 2`)
	flags.StringVar(&o.typesFrom, "types-from", "",
		"with --normalize-bounds: `URL` of the Prometheus that knows which metrics are untyped, and keep their bounds")
	flags.StringVar(&o.typesToken, "prometheus-token", "", "bearer `token` for --types-from")
	flags.StringVar(&o.timeZone, "time-zone", "",
		"`zone` of times without an offset, such as Europe/Rome or +01:00; default: UTC")
	flags.StringVar(&o.file.TimeFormat, "time-format", "",
		"`order` of day, month and year, such as dd/mm/yyyy; excel for spreadsheet serial dates")
	flags.BoolVar(&o.decimalComma, "decimal-comma", false, "numbers in a table are written as 1.234,5")
	flags.BoolVar(&o.decimalPoint, "decimal-point", false, "numbers in a table are written as 1,234.5")
	flags.StringVar(&o.precision, "precision", "",
		"`unit` of line protocol timestamps: ns, us, ms or s; default: by their magnitude")
	flags.BoolVar(&o.replace, "replace", false,
		"replace the stored samples of each series and time that differs; always on for line protocol")
	flags.StringVar(&c.flags.from, "from", "",
		"start `time` for a data directory, such as -90d; default: the oldest sample")
	flags.StringVar(&c.flags.to, "to", "", "end `time` for a data directory; default: the newest sample")
	flags.BoolVar(&o.again, "again", false, "store everything, including samples that were imported before")
	cli.CompleteFlag(cmd, "format", cli.CompleteValues(samplefile.FormatTable, samplefile.FormatJSON,
		samplefile.FormatInflux, samplefile.FormatPrometheus))
	cli.CompleteFlag(cmd, "precision", cli.CompleteValues("ns", "us", "ms", "s"))
	return c.clientCommand(cmd, o.run)
}

// importPath imports one file or directory.
func (o *importOptions) importPath(ctx context.Context, s *session, path string) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		s.noteIgnored("a data directory", o.file.Tags,
			"format", "metric", "time", "value", "time-zone", "time-format", "decimal-comma", "decimal-point",
			"precision", "again")
		return s.importHistory(ctx, path, o)
	}
	if s.flags.from != "" {
		return fault.Field("--from", "is given for a file", "a Prometheus data directory")
	}
	if s.flags.to != "" {
		return fault.Field("--to", "is given for a file", "a Prometheus data directory")
	}
	return o.withInput(ctx, s, path, func(in *input) error {
		s.noteIgnoredFor(in, o)
		if in.Format == formatNative {
			return s.importNative(ctx, in, o)
		}
		if o.dryRun {
			return s.showFile(ctx, in, o)
		}
		return s.storeFile(ctx, in, o)
	})
}

// withInput keeps a file open while use runs.
func (o *importOptions) withInput(ctx context.Context, s *session, path string, use func(*input) error) (err error) {
	options, err := o.fileOptions(ctx, s, path)
	if err != nil {
		return err
	}
	in, err := openInput(s, options, o.replace)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	if in.relabeler, err = o.newRelabeler(path, in.ConstantTags); err != nil {
		return err
	}
	return use(in)
}

// fileOptions returns the options for parsing the file.
func (o *importOptions) fileOptions(ctx context.Context, s *session, path string) (file samplefile.Options, err error) {
	file = o.file
	file.Name = path
	file.TagsOf = func(name string) ([]string, bool) { return s.tagsOf(ctx, name) }
	if file.Zone, err = zoneOf(o.timeZone); err != nil {
		return file, err
	}
	switch {
	case o.decimalComma && o.decimalPoint:
		return file, fault.Field("--decimal-comma", "is given with --decimal-point", "one of them")
	case o.decimalComma:
		file.Decimal = ','
	case o.decimalPoint:
		file.Decimal = '.'
	}
	if file.JSON, err = o.decoders.JSON(); err != nil {
		return file, err
	}
	file.Influx, err = o.decoders.Influx(o.precision)
	return file, err
}

// zoneOf parses a time zone name or offset. It returns nil for the empty string.
func zoneOf(text string) (*time.Location, error) {
	if text == "" {
		return nil, nil // the file may specify it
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

// input is a file, or a stream such as standard input, which can be read only once.
type input struct {
	*samplefile.File
	path     string
	stream   bool
	influx   samplefile.Decoder
	json     samplefile.Decoder
	modified metric.Timestamp // default timestamp, unless it is a stream
	spool    *os.File         // the copy of a stream, or nil
	progress *cli.Progress
	counted  bool // whether the current pass counts toward progress

	relabeler *relabeler
	earlier   rowIterator // the rows of the command's earlier files, for storeMissing
}

// openInput opens the file that the options name. With rereadable, a stream is first copied to a temporary file.
func openInput(s *session, o samplefile.Options, rereadable bool) (in *input, err error) {
	in = &input{path: o.Name, stream: true, influx: o.Influx, json: o.JSON}
	from, size := s.stdin, int64(-1)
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
		from = file
		if info.Mode().IsRegular() { // otherwise a pipe, which stays open until the process exits
			in.stream, size = false, info.Size()
			if in.modified, err = metric.TimestampOf(info.ModTime()); err != nil {
				return nil, err
			}
		}
	}
	buffered := bufio.NewReader(from)
	magic, _ := buffered.Peek(len(samplefile.ParquetMagic)) // reading the input encounters an error again
	isParquet := string(magic) == samplefile.ParquetMagic
	if in.stream && (rereadable || isParquet) {
		if size, err = in.copyStream(buffered); err != nil {
			return in, fmt.Errorf("copy the input to a temporary file: %w", err)
		}
	}
	if isParquet {
		in.progress = cli.NewProgress(s.stderr, -1)
		return in, in.openParquet(o)
	}
	in.progress = cli.NewProgress(s.stderr, size)
	if in.stream {
		in.File, err = samplefile.Stream(buffered, o)
	} else {
		in.File, err = samplefile.Open(in.open, o)
	}
	return in, err
}

func (in *input) openParquet(o samplefile.Options) (err error) {
	file := in.spool
	if file == nil {
		if file, err = os.Open(in.path); err != nil {
			return err
		}
	}
	if in.File, err = samplefile.OpenParquet(file, o); err != nil {
		_ = file.Close() // only read
	}
	return err
}

// copyStream turns a stream into a file. The file has no name, so it goes with the process, however that ends.
func (in *input) copyStream(from io.Reader) (size int64, err error) {
	if in.spool, err = os.CreateTemp("", "raftmetrics-import-"); err != nil {
		return 0, err
	}
	if err := os.Remove(in.spool.Name()); err != nil {
		return 0, err
	}
	in.stream = false
	in.modified = metric.Timestamp(time.Now().UnixMicro())
	return io.Copy(in.spool, from)
}

func (in *input) open() (io.ReadCloser, error) {
	if in.spool != nil {
		return io.NopCloser(io.NewSectionReader(in.spool, 0, math.MaxInt64)), nil
	}
	file, err := os.Open(in.path)
	if err != nil || !in.counted {
		return file, err
	}
	return struct {
		io.Reader
		io.Closer
	}{in.progress.Reader(file), file}, nil
}

// next returns the next sample. A sample without a timestamp gets the file's modification time.
func (in *input) next() (samplefile.Sample, error) {
	one, err := in.Next()
	if err == nil {
		one.Observation, err = in.relabeler.observation(one.Observation)
	}
	if err == nil && !one.Timed() && !in.stream {
		at := one.At(in.modified)
		one.Observation, err = metric.NewObservationAt(at.Series(), at.Timestamp(), at.Value())
	}
	return one, err
}

// each iterates over all samples from the start.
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
