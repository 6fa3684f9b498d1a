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

// noteTags records which tags of a file the user has named to tell events apart, and which are columns.
func (f *fileRows) noteTags(in *input) error {
	for _, tag := range f.options.changingTags {
		if slices.Contains(in.ConstantTags, tag) && strings.Contains(tag, "=") {
			return fault.Field("--changing-tag", "is "+tag, "a column; --tag adds a constant tag")
		}
	}
	f.namedTags = append(f.namedTags, sortedKeys(in.relabeler.Constants())...)
	given := slices.DeleteFunc(slices.Clone(f.options.tags), func(tag string) bool {
		return slices.Contains(in.ConstantTags, tag)
	})
	if !in.IsTable() {
		f.namedTags = append(f.namedTags, given...)
		return nil
	}
	roles := in.Roles()
	f.rolesDiffer = f.rolesDiffer || (f.roles.IsTable() && !haveSameColumns(f.roles, roles))
	f.roles = roles
	f.columnTags = append(f.columnTags, roles.Tags...)
	if f.roles.HasColumnTag {
		f.namedTags = append(f.namedTags, samplefile.ColumnTag)
		f.columnTags = append(f.columnTags, samplefile.ColumnTag)
	}
	if len(given) > 0 {
		f.namedTags = append(f.namedTags, samplefile.ColumnsExcept(roles.Tags, f.options.changingTags)...)
	}
	return nil
}

func haveSameColumns(a, b guess.Roles) bool {
	sorted := func(names []string) []string { return slices.Sorted(slices.Values(names)) }
	return slices.Equal(sorted(a.Tags), sorted(b.Tags)) && slices.Equal(sorted(a.Values), sorted(b.Values))
}

// Identity implements inbound.ImportInput.
func (f *fileRows) Identity(ctx context.Context) inbound.ImportIdentity {
	identity := inbound.ImportIdentity{
		NamedTags:    slices.Compact(slices.Sorted(slices.Values(f.namedTags))),
		NewTags:      map[metric.Metric][]string{},
		DroppedTags:  map[metric.Metric][]string{},
		ChangingTags: map[metric.Metric][]string{},
		Columns:      f.roles.All,
		Moves:        f.options.move,
		IsNew:        f.options.again,
		CountsOnce:   f.options.once,
		Adds:         f.options.add,
		Zone:         f.report.notes.Location,
	}
	for text, keys := range f.report.Metrics {
		name, err := metric.New(text)
		if err != nil || !f.roles.IsTable() || f.options.again {
			continue
		}
		for _, key := range f.storedTagsOf(ctx, text).keys {
			if !keys[key] && !slices.Contains(f.columnTags, key) {
				identity.DroppedTags[name] = append(identity.DroppedTags[name], key)
			}
			if f.roles.ID == "" && f.mayChange(key) {
				identity.ChangingTags[name] = append(identity.ChangingTags[name], key)
			}
		}
		for _, key := range sortedKeys(keys) {
			if slices.Contains(f.columnTags, key) && f.isLacking(ctx, text, key) {
				identity.NewTags[name] = append(identity.NewTags[name], key)
			}
		}
	}
	return identity
}

// mayChange reports whether a key is a tag column that a later export may change: a status, or one that the user names.
func (f *fileRows) mayChange(key string) bool {
	isNamed := len(samplefile.ColumnsExcept([]string{key}, f.options.changingTags)) == 0
	return slices.Contains(f.columnTags, key) && (isNamed || strings.Contains(strings.ToLower(key), "status"))
}

// isLacking reports whether a metric has series without a tag since the start of the input, or may have.
func (f *fileRows) isLacking(ctx context.Context, name, key string) bool {
	stored := f.storedTagsOf(ctx, name)
	if !stored.exists || !slices.Contains(stored.keys, key) {
		return stored.exists
	}
	ctx, cancel := context.WithTimeout(ctx, client.PreviewWait)
	defer cancel()
	query := url.Values{"metric": {name}, "match." + key: {""}, "limit": {"1"}}
	found, err := f.session.listFrom(ctx, query, f.report.First.String())
	return err != nil || len(found.Series) > 0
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
	TagKeys []string `json:"tag_keys"`
	Series  []struct{}
}

// listFrom adds a start, unless it is empty, to a listing.
func (s *session) listFrom(ctx context.Context, query url.Values, from string) (listing, error) {
	if from != "" {
		query.Set("from", from)
	}
	return client.FetchJSON[listing](ctx, s.Client, client.Request{Path: "/series", Query: query})
}
