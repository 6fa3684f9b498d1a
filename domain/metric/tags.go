package metric

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Tag is one key and its value.
type Tag struct {
	Key   string
	Value string
}

// CheckedTag is a valid Tag. Only Tags returns them. Storage keeps them to rebuild a series with UncheckedTags and
// UncheckedSeries, without validating it again. The zero CheckedTag is invalid.
type CheckedTag struct{ tag Tag }

// Tag returns the tag.
func (c CheckedTag) Tag() Tag { return c.tag }

// Interned returns the tag backed by the given strings, which must be equal to its own. Callers that keep equal strings
// only once save memory with it.
func (c CheckedTag) Interned(key, value string) CheckedTag {
	if key != c.tag.Key || value != c.tag.Value {
		panic("metric: the tag " + strconv.Quote(c.tag.Key) + " would become another")
	}
	return CheckedTag{Tag{Key: key, Value: value}}
}

// Tags is a set of tags with distinct keys, sorted by key. The zero Tags is the empty set.
type Tags struct{ sorted []CheckedTag }

// NewTags checks, copies and sorts tags. Keys are 1 to TagKeyBytesMax bytes and distinct, values not
// empty; both are UTF-8, and keys have no control characters. A fault.Invalid names the offending tag.
func NewTags(tags []Tag) (Tags, error) {
	if len(tags) == 0 {
		return Tags{}, nil
	}
	if len(tags) > TagsMax {
		return Tags{}, fault.Field("tags", "holds "+strconv.Itoa(len(tags))+" tags", "at most "+strconv.Itoa(TagsMax))
	}
	sorted := make([]CheckedTag, len(tags))
	for i, t := range tags {
		if err := checkName("tags key", t.Key); err != nil {
			return Tags{}, err
		}
		if err := checkValue("tags.", t.Key, t.Value); err != nil {
			return Tags{}, err
		}
		sorted[i] = CheckedTag{t}
	}
	slices.SortFunc(sorted, func(a, b CheckedTag) int { return cmp.Compare(a.tag.Key, b.tag.Key) })
	for i := 1; i < len(sorted); i++ {
		if sorted[i].tag.Key == sorted[i-1].tag.Key {
			return Tags{}, fault.Field("tags."+sorted[i].tag.Key, "is given twice", "each key once")
		}
	}
	return Tags{sorted: sorted}, nil
}

// UncheckedTags rebuilds the tags of a series from all of its parts, as Checked returned them, in key order. It does
// not copy or validate them: the Tags are valid until parts change.
func UncheckedTags(parts []CheckedTag) Tags { return Tags{sorted: parts} }

// Len returns the number of tags.
func (t Tags) Len() int { return len(t.sorted) }

// At returns the i-th tag in key order, 0 <= i < Len.
func (t Tags) At(i int) Tag { return t.sorted[i].tag }

// Checked returns the i-th tag in key order, 0 <= i < Len, for UncheckedTags.
func (t Tags) Checked(i int) CheckedTag { return t.sorted[i] }

// Get returns the value of key and whether it is set.
func (t Tags) Get(key string) (string, bool) {
	i, ok := slices.BinarySearchFunc(t.sorted, key, func(c CheckedTag, k string) int {
		return cmp.Compare(c.tag.Key, k)
	})
	if !ok {
		return "", false
	}
	return t.sorted[i].tag.Value, true
}

// All returns a copy of the tags in key order.
func (t Tags) All() []Tag {
	if t.sorted == nil {
		return nil
	}
	all := make([]Tag, len(t.sorted))
	for i, c := range t.sorted {
		all[i] = c.tag
	}
	return all
}
