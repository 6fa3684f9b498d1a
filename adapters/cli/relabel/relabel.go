// Package relabel changes the labels of imported series. It adds constant ones, and spells the bounds of histograms and
// summaries as the cluster's scrapes will, so that those continue the imported series.
package relabel

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// The placeholders in the value of --tag key=value.
const (
	FilePlaceholder     = "{file}"
	DatabasePlaceholder = "{database}"
)

// seriesCachedMax bounds the series whose final tags a Relabeler remembers.
const seriesCachedMax = 100_000

// Relabeler changes the tags of imported series.
type Relabeler struct {
	constants  map[string]string
	database   string
	normalizer *Normalizer // nil without --normalize-bounds
	cached     map[metric.Series]metric.Series
}

// New returns the Relabeler of a file or directory. It ignores the tags that are not key=value. normalizer may be nil.
func New(path string, tags []string, normalizer *Normalizer) (*Relabeler, error) {
	r := &Relabeler{
		constants: map[string]string{}, normalizer: normalizer, cached: map[metric.Series]metric.Series{},
	}
	for _, tag := range tags {
		key, value, found := strings.Cut(tag, "=")
		if !found {
			continue
		}
		value = strings.ReplaceAll(value, FilePlaceholder, FileStem(path))
		if key == "" || key == metric.NameKey || value == "" || r.constants[key] != "" {
			return nil, fault.Field("--tag", "is "+tag, "key=value, once for each key")
		}
		r.constants[key] = value
	}
	return r, nil
}

// FileStem returns the value of {file}.
func FileStem(path string) string {
	name := strings.TrimSuffix(strings.TrimSuffix(filepath.Base(path), ".gz"), ".zst")
	return strings.TrimSuffix(name, filepath.Ext(name))
}

// AddLabels adds labels to a set. As in a scrape, a conflicting label of the series gets the prefix exported_, so that
// no series are merged.
func AddLabels(set, added map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(added)) {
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

// Constants returns the labels that are added to every series. The caller must not change them.
func (r *Relabeler) Constants() map[string]string { return r.constants }

// NormalizesBounds reports whether there is a Normalizer.
func (r *Relabeler) NormalizesBounds() bool { return r.normalizer != nil }

// Apply changes the labels of a series in place.
func (r *Relabeler) Apply(name string, set map[string]string) error {
	constants := r.constants
	if r.database != "" {
		constants = map[string]string{}
		for key, value := range r.constants {
			constants[key] = strings.ReplaceAll(value, DatabasePlaceholder, r.database)
		}
	}
	if r.normalizer == nil {
		AddLabels(set, constants)
		return nil
	}
	kind := r.normalizer.find(name, set)
	AddLabels(set, constants)
	return r.normalizer.apply(name, set, kind)
}

// SetDatabase sets the value of {database}.
func (r *Relabeler) SetDatabase(name string) {
	if name != r.database {
		r.database = name
		clear(r.cached)
	}
}

// Series returns a series of a file with its final tags.
func (r *Relabeler) Series(original metric.Series) (metric.Series, error) {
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
	if err := r.Apply(original.Name().String(), set); err != nil {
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
	if len(r.cached) >= seriesCachedMax {
		clear(r.cached)
	}
	r.cached[original] = series
	return series, nil
}
