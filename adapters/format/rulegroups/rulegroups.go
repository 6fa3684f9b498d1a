// Package rulegroups converts between Prometheus rule files and the forms in which Mimir and the Prometheus Operator
// hold rule groups. It checks the structure, not the rules.
package rulegroups

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/rulefmt"
	yaml2 "go.yaml.in/yaml/v2"
	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/adapters/format/yamlhint"
	"github.com/raftmetrics/raftmetrics/adapters/format/yamllimit"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// FileBytesMax bounds a rule file, also after its aliases are expanded.
const FileBytesMax = 8 << 20

// ErrTooLarge is returned for a file that exceeds FileBytesMax.
var ErrTooLarge = fault.Newf(fault.TooLarge, "body_too_large", "the rule file exceeds %d bytes; split it",
	FileBytesMax).WithDetail("limit", FileBytesMax)

// IntervalDefault is the interval of a group that sets none, as in Prometheus.
const IntervalDefault = time.Minute

// RulesMax bounds the rules and groups of a new file.
const RulesMax = 50_000

// CheckSize returns an error if text is too costly to decode. Call it first on every text that is not stored already.
func CheckSize(text []byte) error { return yamllimit.Check(text, 1+RulesMax) }

// Group is a group as a Prometheus rule file has it.
type Group = rulefmt.RuleGroup

// Decode returns the groups of a valid Prometheus rule file.
func Decode(text []byte) ([]Group, error) {
	var file rulefmt.RuleGroups
	if err := yaml.Unmarshal(text, &file); err != nil {
		return nil, fmt.Errorf("decode a rule file: %w", err)
	}
	return file.Groups, nil
}

// Encode returns a Prometheus rule file.
func Encode(groups []Group) ([]byte, error) {
	var file boundedBuffer
	if err := Write(&file, rulefmt.RuleGroups{Groups: groups}); err != nil {
		return nil, err
	}
	return file.text, nil
}

type boundedBuffer struct{ text []byte }

func (b *boundedBuffer) Write(more []byte) (int, error) {
	if len(b.text)+len(more) > FileBytesMax {
		return 0, ErrTooLarge
	}
	b.text = append(b.text, more...)
	return len(more), nil
}

// Write encodes groups, or a value that holds them. It uses version 2 of the YAML package, because version 3 changes
// some strings of several lines that begin with white space.
func Write(to io.Writer, value any) error {
	w := recordingWriter{to: to}
	encoder := yaml2.NewEncoder(&w)
	err := encoder.Encode(value)
	if err == nil {
		err = encoder.Close()
	}
	if w.err != nil {
		return w.err
	}
	return err
}

// recordingWriter keeps the error of a writer, which the encoder reduces to its message.
type recordingWriter struct {
	to  io.Writer
	err error
}

func (w *recordingWriter) Write(b []byte) (n int, _ error) {
	n, w.err = w.to.Write(b)
	return n, w.err
}

// foreignGroup is a group with the further fields of Mimir and of the Prometheus Operator.
type foreignGroup struct {
	Group           `yaml:",inline"`
	EvaluationDelay *model.Duration `yaml:"evaluation_delay"`
	SourceTenants   []string        `yaml:"source_tenants"`
	Aligned         bool            `yaml:"align_evaluation_time_on_interval"`
	// PartialResponse is for Thanos. The operator drops it for Prometheus, too.
	PartialResponse string `yaml:"partial_response_strategy"`
}

// plain returns the group of a file as Prometheus has it, or an error if that would change its results.
func (g *foreignGroup) plain(file string) (Group, error) {
	switch {
	case len(g.SourceTenants) > 0:
		return Group{}, fmt.Errorf("group %q: source_tenants is not supported; rules read all series", g.Name)
	case g.EvaluationDelay == nil || *g.EvaluationDelay == 0:
	case g.QueryOffset != nil && *g.QueryOffset != 0 && *g.QueryOffset != *g.EvaluationDelay:
		return Group{}, fmt.Errorf("group %q: evaluation_delay differs from query_offset; remove it", g.Name)
	default:
		g.QueryOffset = g.EvaluationDelay
	}
	if g.Aligned {
		g.QueryOffset = new(alignedOffset(file, &g.Group))
	}
	return g.Group, nil
}

// alignedOffset returns the offset with which a group gets the results of one that is evaluated at the multiples of
// its interval. Releases that do not know Mimir's field would skip a file that has it.
func alignedOffset(file string, g *Group) model.Duration {
	schedule := rule.Group{File: file, Name: g.Name, Interval: cmp.Or(time.Duration(g.Interval), IntervalDefault)}
	offset := model.Duration(schedule.Phase())
	if g.QueryOffset != nil {
		offset += *g.QueryOffset
	}
	return offset
}

// DecodeGroup decodes a single group of a file, as Mimir's clients send it.
func DecodeGroup(file string, text []byte) (Group, error) {
	groups, err := decodeAll[foreignGroup](text)
	if err != nil {
		return Group{}, err
	}
	if len(groups) != 1 {
		return Group{}, errors.New("expected one rule group, with name and rules")
	}
	return groups[0].plain(file)
}

// goType is the end of the decoder's message for an unknown field.
var goType = regexp.MustCompile(` in type \S+`)

// decodeAll decodes the documents of text that are not empty. Unknown fields are errors.
func decodeAll[T any](text []byte) (documents []*T, _ error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	for {
		var document *T
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			return documents, nil
		case err != nil:
			return nil, yamlhint.Add(errors.New(goType.ReplaceAllString(err.Error(), "")), text)
		case document != nil:
			documents = append(documents, document)
		}
	}
}
