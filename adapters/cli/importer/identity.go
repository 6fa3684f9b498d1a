package importer

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/adapters/format/samplefile"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/revision"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// storedTags are the tag keys that a metric had before an import.
type storedTags struct {
	keys   []string
	exists bool
}

func (f *fileRows) storedTagsOf(ctx context.Context, name string) storedTags {
	stored, known := f.storedTags[name]
	if !known {
		stored.keys, stored.exists = f.session.tagsOf(ctx, name)
		f.storedTags[name] = stored
	}
	return stored
}

// noteTags records which tags of a file the user has named, and which are columns.
func (f *fileRows) noteTags(in *input) error {
	for _, tag := range f.options.changingTags {
		if slices.Contains(in.ConstantTags, tag) && strings.Contains(tag, "=") {
			return fault.Field("--changing-tag", "is "+tag, "a column; --tag adds a constant tag")
		}
	}
	keys, constants := &f.sources, sortedKeys(in.relabeler.Constants())
	keys.Constant = union(keys.Constant, constants)
	given := slices.DeleteFunc(slices.Clone(f.options.tags), func(tag string) bool {
		return slices.Contains(in.ConstantTags, tag)
	})
	if !in.IsTable() {
		keys.Named = union(keys.Named, given)
		keys.Declared = union(keys.Declared, f.options.sources)
		keys.Changing = f.options.changingTags
		return nil
	}
	roles := in.Roles()
	f.rolesDiffer = f.rolesDiffer || (f.roles.IsTable() && !haveSameColumns(f.roles, roles))
	f.roles = roles
	f.columnTags = union(f.columnTags, roles.Tags)
	if f.roles.HasColumnTag {
		keys.Named = union(keys.Named, []string{samplefile.ColumnTag})
	}
	steady := samplefile.ColumnsExcept(roles.Tags, f.options.changingTags)
	keys.Changing = union(keys.Changing, samplefile.ColumnsExcept(roles.Tags, steady))
	if len(given) > 0 {
		keys.Named = union(keys.Named, steady)
	}
	tags := union(roles.Tags, constants)
	for _, name := range f.options.sources {
		others := samplefile.ColumnsExcept(tags, []string{name}) // It accepts the spellings that --tag does.
		if i := slices.IndexFunc(tags, func(tag string) bool { return !slices.Contains(others, tag) }); i >= 0 {
			name = tags[i]
		}
		keys.Declared = union(keys.Declared, []string{name})
	}
	return nil
}

// checkSources rejects a --source that is a tag neither of the input nor of its metrics. It would spare nothing.
func (f *fileRows) checkSources(ctx context.Context) error {
	for _, key := range f.sources.Declared {
		if f.report.Samples == 0 || f.report.Tags[key] || slices.Contains(f.columnTags, key) ||
			key == revision.SourceTag {
			continue
		}
		isStored := func(name string) bool { return slices.Contains(f.storedTagsOf(ctx, name).keys, key) }
		if !slices.ContainsFunc(sortedKeys(f.report.Metrics), isStored) {
			return fault.Field("--source", "is "+key, "a tag of the input or of its metric; --tag makes a column one")
		}
	}
	return nil
}

// findEmptyMetrics notes the columns that are named after stored metrics, and have no value. --sync must not keep
// an amount in one column that has moved to another.
func (f *fileRows) findEmptyMetrics(ctx context.Context) {
	isInInput := func(name string) bool { return f.report.Metrics[name] != nil }
	if !f.options.sync || !slices.ContainsFunc(f.roles.Values, isInInput) {
		return
	}
	columns := f.roles.Values
	if len(f.options.file.Values) == 0 { // A column without values is then not among those.
		columns = samplefile.ColumnsExcept(f.roles.All, slices.Concat(f.roles.Times, f.roles.Tags))
	}
	for _, column := range columns {
		name, err := metric.New(column)
		if err == nil && !isInInput(column) && f.storedTagsOf(ctx, column).exists {
			f.emptyMetrics = append(f.emptyMetrics, name)
		}
	}
}

// union returns the distinct names of both lists, ascending.
func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// Identity implements inbound.ImportInput.
func (f *fileRows) Identity() inbound.ImportIdentity {
	o := f.options
	return inbound.ImportIdentity{
		NamedTags:    union(f.sources.Named, union(f.sources.Constant, f.sources.Declared)),
		Sources:      f.sources,
		ColumnTags:   f.columnTags,
		EmptyMetrics: f.emptyMetrics,
		Period:       f.period,
		ClosedBefore: f.report.closed.Before,
		Zone:         f.report.notes.Location,
		Moves:        o.move,
		IsNew:        o.again,
		CountsOnce:   o.once,
		Adds:         o.add,
		Syncs:        o.sync,
	}
}

func haveSameColumns(a, b guess.Roles) bool {
	sorted := func(names []string) []string { return slices.Sorted(slices.Values(names)) }
	return slices.Equal(sorted(a.Tags), sorted(b.Tags)) && slices.Equal(sorted(a.Values), sorted(b.Values))
}

// tagsOf returns a metric's tag keys, if the metric exists. If the archive fails or is slow, the shards' days count.
func (s *session) tagsOf(ctx context.Context, name string) (keys []string, stored bool) {
	brief, cancel := context.WithTimeout(ctx, client.PreviewWait)
	defer cancel()
	keys, stored, err := s.tagsFrom(brief, name, "")
	if err == nil || (brief.Err() == nil && !client.IsArchiveFailure(err)) {
		return keys, stored // a command that needs the server reports its absence later
	}
	status, _ := s.ArchiveDays(ctx) // or else all time again
	if keys, stored, err = s.tagsFrom(ctx, name, status.DroppedBefore); err != nil {
		s.warn("the stored tags of " + name + " are unknown, so only the file decides which columns are tags")
	}
	return keys, stored
}

func (s *session) tagsFrom(ctx context.Context, name, from string) (keys []string, stored bool, err error) {
	found, err := s.listFrom(ctx, url.Values{"metric": {name}, "limit": {"1"}}, from)
	if err != nil || len(found.Series) == 0 {
		return nil, false, err
	}
	found, err = s.listFrom(ctx, url.Values{"list": {"tag_keys"}, "metric": {name}}, from)
	return found.TagKeys, err == nil, err
}

// listing is the response to GET /series.
type listing struct {
	TagKeys   []string `json:"tag_keys"`
	Series    []struct{}
	Truncated bool
}

// listFrom adds a start, unless it is empty, to a listing.
func (s *session) listFrom(ctx context.Context, query url.Values, from string) (listing, error) {
	if from != "" {
		query.Set("from", from)
	}
	return client.FetchJSON[listing](ctx, s.Client, client.Request{Path: "/series", Query: query})
}
