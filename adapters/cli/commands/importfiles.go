package commands

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/show"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

func (o *importOptions) run(ctx context.Context, s *session) error {
	if o.normalizeBounds {
		if err := o.loadNormalizer(ctx, s); err != nil {
			return err
		}
		defer o.normalizer.report(s)
	} else if o.typesFrom != "" {
		return fault.Field("--types-from", "is given without --normalize-bounds", "both")
	}
	if len(s.args) == 1 {
		return o.importPath(ctx, s, s.args[0])
	}
	if err := o.checkPaths(s.args); err != nil {
		return err
	}
	for i, path := range s.args {
		s.notef("%s:", show.Plain(path))
		if err := o.importPath(ctx, s, path); err != nil {
			return fmt.Errorf("stopped at %s, file %d of %d: %w", path, i+1, len(s.args), err)
		}
	}
	return nil
}

// checkPaths rejects files that are missing, given twice, or not told apart by {file}.
func (o *importOptions) checkPaths(paths []string) error {
	tagged := slices.ContainsFunc(o.file.Tags, func(tag string) bool { return strings.Contains(tag, "{file}") })
	seen, byStem := map[string]bool{}, map[string]string{}
	for _, path := range paths {
		if _, err := os.Stat(path); err != nil && path != "-" {
			return err
		}
		absolute, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		if seen[absolute] {
			return fault.Field("FILE", "has "+path+" twice", "each file once")
		}
		stem := fileStem(path)
		if other, taken := byStem[stem]; taken && tagged {
			return fault.Field("{file}", "is "+stem+" for both "+other+" and "+path,
				"files with different names, or a separate import for each")
		}
		seen[absolute], byStem[stem] = true, path
	}
	return nil
}

// importedFile is a file that this command has stored.
type importedFile struct {
	path    string
	metrics map[string]*span
	series  map[uint64]bool // as in survey
}

// overlaps reports whether another file may have a sample with the same series and timestamp.
func (f importedFile) overlaps(other *survey) bool {
	sameTime := false
	for name, a := range f.metrics {
		b := other.metrics[name]
		sameTime = sameTime || b != nil && a.from <= b.to && b.from <= a.to
	}
	if !sameTime {
		return false
	}
	for hash := range f.series {
		if other.series[hash] {
			return true
		}
	}
	return max(len(f.series), len(other.series)) >= seriesCountedMax
}

// earlierRows rereads the files that this command has stored and that overlap the current one.
func (o *importOptions) earlierRows(ctx context.Context, s *session, current *survey) rowIterator {
	return func(visit func(int, samplefile.Sample, uint64) error) error {
		for _, file := range o.imported {
			if !file.overlaps(current) {
				continue
			}
			err := o.withInput(ctx, s, file.path, func(in *input) error {
				return in.each(func(index int, one samplefile.Sample) error {
					return errors.Join(ctx.Err(), visit(index, one, sampleKey(one.At(0))))
				})
			})
			if err != nil {
				return fmt.Errorf("reread %s: %w", file.path, err)
			}
		}
		return nil
	}
}

// noteIgnoredFor reports the flags that have no effect on a file.
func (s *session) noteIgnoredFor(in *input, o *importOptions) {
	var flags, tags []string
	if !in.IsTable() {
		flags = []string{"time", "value", "time-format", "decimal-comma", "decimal-point"}
		tags = o.file.Tags
	}
	switch in.Format {
	case samplefile.FormatInflux:
		flags = append(flags, "metric", "time-zone")
	case samplefile.FormatPrometheus:
		flags = append(flags, "metric", "time-zone", "precision")
	case formatNative:
		flags = append(flags, "format", "metric", "time-zone", "precision")
	case formatParquet:
		flags = append(flags, "format", "precision")
	default:
		flags = append(flags, "precision")
	}
	if in.Format == formatNDJSON && !in.IsTable() && s.isSet("metric") {
		s.notef("--metric is ignored for samples that have a name")
	}
	s.noteIgnored("this "+in.Format+" input", tags, flags...)
}

// noteIgnored reports those flags that are set, and the tags that name a column. They are no error, because releases
// have accepted them, and they may be meant for another of the inputs.
func (s *session) noteIgnored(input string, tags []string, flags ...string) {
	for _, flag := range flags {
		if s.isSet(flag) {
			s.notef("--%s is ignored: it does not apply to %s", flag, input)
		}
	}
	for _, tag := range tags {
		if !strings.Contains(tag, "=") {
			s.notef("--tag %s is ignored: %s has no columns; key=value adds a tag", tag, input)
		}
	}
}
