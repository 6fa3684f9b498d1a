package catalog

import (
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// errKey is the error for a stored key that is not canonical.
var errKey = errors.New("the key is not canonical")

// SplitKey returns the metric name of a stored series key, and appends its tags to tags. Unlike metric.ParseSeriesKey
// it neither allocates nor validates them, unless the key has escapes. They share the memory of key.
func SplitKey(key string, tags []metric.Tag) (name string, _ []metric.Tag, err error) {
	if strings.IndexByte(key, '\\') >= 0 {
		series, err := metric.ParseSeriesKey(key)
		if err != nil {
			return "", nil, err
		}
		return series.Name().String(), append(tags, series.Tags().All()...), nil
	}
	name, rest, hasTags := strings.Cut(key, "{")
	if !hasTags {
		return key, tags, nil
	}
	for {
		quote := strings.IndexByte(rest, '"')
		if quote < 2 || rest[quote-1] != '=' {
			return "", nil, errKey
		}
		tag := metric.Tag{Key: rest[:quote-1]}
		rest = rest[quote+1:]
		quote = strings.IndexByte(rest, '"')
		if quote < 0 {
			return "", nil, errKey
		}
		tag.Value, rest = rest[:quote], rest[quote+1:]
		tags = append(tags, tag)
		if rest == "}" {
			return name, tags, nil
		}
		if rest == "" || rest[0] != ',' {
			return "", nil, errKey
		}
		rest = rest[1:]
	}
}

// checkKey returns the metric of a key, or the error of metric.ParseSeriesKey. It accepts the usual keys without
// building a series, which would take a third of the time of a replay.
func checkKey(key string) (metric.Metric, error) {
	var buf [2 * stackTags]metric.Tag
	name, tags, err := SplitKey(key, buf[:0])
	usual := err == nil && isWord(name) && len(tags) <= metric.TagsMax && len(key) <= metric.SeriesKeyBytesMax &&
		utf8.ValidString(key)
	for i, tag := range tags {
		usual = usual && isWord(tag.Key) && tag.Value != "" && (i == 0 || tags[i-1].Key < tag.Key)
	}
	if usual {
		return metric.New(name)
	}
	series, err := metric.ParseSeriesKey(key)
	if err != nil {
		return metric.Metric{}, err
	}
	return series.Name(), nil
}

// isWord reports whether text is a valid name of ASCII characters, none of which a key escapes.
func isWord(text string) bool {
	for i := range len(text) {
		if c := text[i]; c < '-' || c > 'z' || c == '=' || c == '\\' {
			return false
		}
	}
	return text != "" && len(text) <= metric.NameBytesMax
}

// keyMemo remembers the parts of the key that was interned last. Adjacent stored keys share most of them, and a
// comparison is cheaper than a lookup.
type keyMemo struct {
	tags    []metric.Tag // scratch
	numbers []uint32     // of the last key's tags
}

// internKey returns the metric and the tag set of a stored key, and adds those that are new. Only new parts are
// validated.
func (c *Catalog) internKey(key string) (entry, error) {
	memo := &c.scratch.key
	text, tags, err := SplitKey(key, memo.tags[:0])
	if err != nil {
		return entry{}, err
	}
	defer clear(tags)
	memo.tags = tags
	if len(tags) > metric.TagsMax {
		return entry{}, errKey
	}
	id, known := c.findMetric(text)
	if !known {
		name, err := metric.New(text)
		if err != nil {
			return entry{}, err
		}
		id = c.internMetric(name)
	}
	run := append(c.scratch.run[:0], uint32(len(tags)))
	for i, tag := range tags {
		if i > 0 && tags[i-1].Key >= tag.Key {
			return entry{}, errKey
		}
		if i < len(memo.numbers) && c.content.tags.At(memo.numbers[i]).Tag() == tag {
			run = append(run, memo.numbers[i])
			continue
		}
		n, _, known := c.findTag(tag)
		if !known {
			checked, err := metric.NewTags(tags[i : i+1])
			if err != nil {
				return entry{}, err
			}
			n = c.internTag(checked.Checked(0))
		}
		run = append(run, n)
	}
	c.scratch.run, memo.numbers = run, append(memo.numbers[:0], run[1:]...)
	return entry{metric: id, set: c.internRun(run)}, nil
}
