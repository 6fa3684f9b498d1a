package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli/relabel"
	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/revision"
)

// shownMax is how many samples of a file --dry-run shows.
const shownMax = 10

// pipePartRows is about how many rows of a pipe that may never end wait for each other.
const pipePartRows = 10_000

// fileRows implements inbound.ImportInput.
type fileRows struct {
	session *session
	options *importOptions
	paths   []string
	report  *importReport
	period  revision.Period

	storedTags   map[string]storedTags // by metric
	sources      revision.Keys
	columnTags   []string
	emptyMetrics []metric.Metric
	roles        guess.Roles      // of the last table
	rolesDiffer  bool             // between the tables
	extensions   guess.Extensions // of the last table

	copies     pipeCopies
	recordings []*recording
	streamed   []*input          // native exports
	databases  map[string]uint32 // of line protocol, numbered from 0
	records    uint32            // of native exports
	file       uint32            // index in paths of the one being read
}

func (o *importOptions) modeOf(in *input) merge.Mode {
	switch {
	case in.Format == samplefile.FormatNative:
		return merge.Restore
	case in.Format == samplefile.FormatInflux || o.replace:
		return merge.Replace
	case in.appends || o.again:
		return merge.Append
	}
	return merge.Union
}

// Read implements inbound.ImportInput.
func (f *fileRows) Read(ctx context.Context, visit func(merge.InputRow) error) error {
	for i, path := range f.paths {
		f.file = uint32(i)
		in, err := f.open(ctx, path)
		if err == nil {
			err = errors.Join(f.readFile(ctx, in, visit), in.Close())
		}
		if err != nil {
			return inFile(f.session, path, err)
		}
	}
	if f.report.Samples == 0 && len(f.streamed) == 0 {
		return f.report.notes.OnlyTextError()
	}
	if len(f.databases) > 1 && !f.options.hasPlaceholder(relabel.DatabasePlaceholder) {
		f.session.warn("equal series of the databases " + show.Abbreviate(sortedKeys(f.databases)) +
			" become one; --tag 'db={database}' keeps them apart")
	}
	f.findEmptyMetrics(ctx)
	return f.checkSources(ctx)
}

func (f *fileRows) open(ctx context.Context, path string) (*input, error) {
	options := f.options.file
	options.Name = path
	options.TagsOf = func(name string) ([]string, bool) { // The earlier files count as stored.
		stored := f.storedTagsOf(ctx, name)
		earlier, isEarlier := f.report.Metrics[name]
		return slices.Concat(stored.keys, sortedKeys(earlier)), stored.exists || isEarlier
	}
	o := f.options
	hasFiles := slices.ContainsFunc(f.paths, func(path string) bool { return !isPipe(path) })
	return openInput(f.session, options, f.copies, o.replace || o.move || o.once || o.add || o.sync || hasFiles)
}

func (f *fileRows) readFile(ctx context.Context, in *input, visit func(merge.InputRow) error) (err error) {
	o := f.options
	f.session.noteIgnoredFor(in, o)
	in.progress.Step("import %s", show.Plain(in.path))
	defer in.progress.End()
	if in.relabeler, err = relabel.New(in.path, in.ConstantTags, o.normalizer); err != nil {
		return err
	}
	if err := f.noteTags(in); err != nil {
		return err
	}
	f.extensions = in.Extensions()
	if in.Format == samplefile.FormatNative || in.Format == samplefile.FormatInflux || o.again {
		in.received.discard() // No comparison stops these.
	}
	if in.received != nil {
		f.recordings = append(f.recordings, in.received)
	}
	switch mode := o.modeOf(in); {
	case o.sync && (mode == merge.Restore || in.Format == samplefile.FormatInflux):
		return errNoSync("this " + in.Format + " input")
	case mode == merge.Restore && (o.replace || o.again || o.normalizeBounds || f.period != revision.Period{}):
		return fault.New(fault.Invalid, "invalid_file", "a native export takes no --replace, --again, --from, --to or "+
			"--normalize-bounds; to replace samples, delete them with rm first")
	case mode == merge.Restore && !in.stream:
		f.streamed = append(f.streamed, in)
		return in.EachRecord(func(rawdata.Run) error { return ctx.Err() })
	case mode == merge.Restore:
		f.streamed = append(f.streamed, in)
		return nil
	}
	return f.eachSample(ctx, in, func(r merge.InputRow) error {
		if f.report.IsExpired(r) {
			return nil
		}
		return visit(r)
	})
}

// Stream implements inbound.ImportInput.
func (f *fileRows) Stream(_ context.Context, visit func(merge.InputRow) error) error {
	for _, in := range f.streamed {
		f.file = uint32(slices.Index(f.paths, in.path))
		if err := errors.Join(f.eachStored(in, visit), in.Close()); err != nil {
			return inFile(f.session, in.path, err)
		}
	}
	return nil
}

// inFile adds the file to an error, if the command has several.
func inFile(s *session, path string, err error) error {
	if len(s.args) == 1 {
		return err
	}
	return fmt.Errorf("%s: %w", path, err)
}

// eachStored visits the rows of a native export.
func (f *fileRows) eachStored(in *input, visit func(merge.InputRow) error) error {
	return in.EachRecord(func(run rawdata.Run) (err error) {
		if run.Series.Name().String() != metric.MetadataName {
			if run.Series, err = in.relabeler.Series(run.Series); err != nil {
				return err
			}
		}
		f.records++
		run = f.report.AddRun(run)
		for _, r := range merge.AppendRows(nil, 0, rawdata.ColumnOf(run.Times, run.Values)) {
			if err := visit(merge.InputRow{
				Identity: r.Identity,
				Series:   run.Series,
				At:       r.At,
				Value:    r.Value,
				Source:   f.records,
				Mode:     merge.Restore,
			}); err != nil {
				return err
			}
		}
		return nil
	})
}

// eachSample visits the rows of any other file.
func (f *fileRows) eachSample(ctx context.Context, in *input, visit func(merge.InputRow) error) error {
	in.counted = true
	if err := in.Restart(); err != nil {
		return err
	}
	shown := &show.Table{Columns: []string{"line", "time", "metric", "value", "tags"}}
	var last metric.Timestamp
	isEndless := in.stream && len(f.paths) == 1
	for count, partEnd := 0, pipePartRows; ctx.Err() == nil; count++ {
		one, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		r, err := f.rowOf(in, one)
		if err != nil {
			return err
		}
		if f.options.sync && !r.ID.IsZero() {
			return errNoSync("rows with IDs, which --replace and --move correct")
		}
		if r.At != merge.Untimed && !f.period.Contains(r.At) {
			f.report.outside++
			continue
		}
		// A collector's pipe is stored as it arrives, in parts that divide no microsecond. Rows that must be compared
		// with stored samples wait for the end.
		isEndless = isEndless && (r.IsPoint || !one.Timed() || f.options.again)
		if isEndless && len(f.databases) == 0 && count >= partEnd && (r.At != last || !one.Timed()) {
			r.BeginsPart, partEnd = true, count+pipePartRows
			in.received.discard()
			in.modified = metric.Timestamp(time.Now().UnixMicro())
		}
		last = r.At
		if len(shown.Rows) < shownMax {
			showRow(shown, one.Line, r)
		}
		f.report.AddRow(r)
		if f.report.IsExpired(r) {
			f.report.expired.Add(1, in.path, one.Line)
		}
		if err := visit(r); err != nil {
			return err
		}
	}
	f.report.notes.Add(in.Notes(), in.path)
	if !f.options.dryRun || ctx.Err() != nil {
		return ctx.Err()
	}
	return shown.Text(f.session.stdout)
}

func (f *fileRows) rowOf(in *input, one samplefile.Sample) (r merge.InputRow, err error) {
	r = merge.InputRow{Mode: f.options.modeOf(in), IsPoint: in.Format == samplefile.FormatInflux, Nanos: one.Nanos}
	sample := one.At(in.modified)
	if r.Mode == merge.Append && in.appends {
		sample = one.At(merge.Untimed)
		want, name := f.options.file.Metric, one.Series().Name().String()
		if want != "" && want != name && in.Format == samplefile.FormatJSON && !in.IsTable() {
			return r, fault.Field("--metric", "is "+want+", but the input would be added to "+name,
				"no --metric; to copy a metric, pipe export -o csv")
		}
	}
	if r.IsPoint {
		in.relabeler.SetDatabase(one.Database)
	} else {
		r.Source, r.Line = f.file, uint32(one.Line)
	}
	if one.Database != "" {
		if _, known := f.databases[one.Database]; !known {
			f.databases[one.Database] = uint32(len(f.databases))
		}
		r.Source = f.databases[one.Database]
	}
	r.ID, r.At, r.Value = one.ID, sample.Timestamp(), sample.Value()
	r.Series, err = in.relabeler.Series(one.Series())
	return r, err
}

func showRow(t *show.Table, line int, r merge.InputRow) {
	var tags []string
	for _, tag := range r.Series.Tags().All() {
		tags = append(tags, tag.Key+"="+strconv.Quote(tag.Value))
	}
	if !r.ID.IsZero() {
		tags = append(tags, "ID "+strconv.Quote(r.ID.String()))
	}
	at := r.At.String()
	if r.At == merge.Untimed {
		at = "when it is stored"
	}
	t.Add(line, at, r.Series.Name().String(), strconv.FormatFloat(r.Value, 'g', -1, 64), strings.Join(tags, ","))
}
