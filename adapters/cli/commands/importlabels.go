package commands

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The placeholders in the value of --tag key=value.
const (
	filePlaceholder     = "{file}"
	databasePlaceholder = "{database}"
)

func (o *importOptions) hasPlaceholder(name string) bool {
	return slices.ContainsFunc(o.file.Tags, func(tag string) bool { return strings.Contains(tag, name) })
}

// relabeler changes the tags of imported series.
type relabeler struct {
	constants  map[string]string
	database   string
	normalizer *normalizer // nil without --normalize-bounds
	cached     map[metric.Series]metric.Series
}

// newRelabeler returns the relabeler of a file or directory. It ignores the tags that are not key=value.
func (o *importOptions) newRelabeler(path string, tags []string) (*relabeler, error) {
	r := &relabeler{
		constants: map[string]string{}, normalizer: o.normalizer, cached: map[metric.Series]metric.Series{},
	}
	for _, tag := range tags {
		key, value, found := strings.Cut(tag, "=")
		if !found {
			continue
		}
		value = strings.ReplaceAll(value, filePlaceholder, fileStem(path))
		if key == "" || key == metric.NameKey || value == "" || r.constants[key] != "" {
			return nil, fault.Field("--tag", "is "+tag, "key=value, once for each key")
		}
		r.constants[key] = value
	}
	return r, nil
}

// fileStem returns the value of {file}.
func fileStem(path string) string {
	name := strings.TrimSuffix(strings.TrimSuffix(filepath.Base(path), ".gz"), ".zst")
	return strings.TrimSuffix(name, filepath.Ext(name))
}

// addLabels adds labels to a set. As in a scrape, a conflicting label of the series gets the prefix exported_, so that
// no series are merged.
func addLabels(set, added map[string]string) {
	for _, key := range sortedKeys(added) {
		if own := set[key]; own != "" && own != added[key] {
			free := key
			for set[free] != "" {
				free = "exported_" + free
			}
			set[free] = own
		}
		set[key] = added[key]
	}
}

func (r *relabeler) apply(name string, set map[string]string) error {
	constants := r.constants
	if r.database != "" {
		constants = map[string]string{}
		for key, value := range r.constants {
			constants[key] = strings.ReplaceAll(value, databasePlaceholder, r.database)
		}
	}
	if r.normalizer == nil {
		addLabels(set, constants)
		return nil
	}
	kind := r.normalizer.find(name, set)
	addLabels(set, constants)
	return r.normalizer.apply(name, set, kind)
}

// setDatabase sets the value of {database}.
func (r *relabeler) setDatabase(name string) {
	if name != r.database {
		r.database = name
		clear(r.cached)
	}
}

// series returns a series of a file with its final tags.
func (r *relabeler) series(original metric.Series) (metric.Series, error) {
	if len(r.constants) == 0 && r.normalizer == nil {
		return original, nil
	}
	if series, known := r.cached[original]; known {
		return series, nil
	}
	set := map[string]string{}
	for _, tag := range original.Tags().All() {
		set[tag.Key] = tag.Value
	}
	if err := r.apply(original.Name().String(), set); err != nil {
		return original, err
	}
	list := make([]metric.Tag, 0, len(set))
	for key, value := range set {
		list = append(list, metric.Tag{Key: key, Value: value})
	}
	tags, err := metric.NewTags(list)
	if err != nil {
		return original, err
	}
	series, err := metric.NewSeries(original.Name(), tags)
	if err != nil {
		return original, err
	}
	if len(r.cached) >= seriesCountedMax/10 {
		clear(r.cached)
	}
	r.cached[original] = series
	return series, nil
}
