// Package rulefiles stores the rule files that are set through the API in the cluster state.
package rulefiles

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// kind is the kind of the config objects that hold rule files.
const kind = "rule file"

// Parser reads rule files. file is the File of their groups, and errors name it.
type Parser interface {
	// Parse returns the groups of a file. It accepts whatever an earlier release has stored.
	Parse(file string, content []byte) ([]rule.Group, error)
	// Check returns an error if a new file has something that could never be evaluated. It does so before Parse would take
	// long.
	Check(file string, content []byte) error
}

// Service implements the methods of inbound.Rules that concern rule files.
type Service struct {
	documents outbound.Documents
	parser    Parser
}

// New returns a service that stores rule files in documents.
func New(documents outbound.Documents, parser Parser) *Service { return &Service{documents, parser} }

// Files returns all files, sorted by name.
func (s *Service) Files(ctx context.Context) ([]inbound.RuleFile, error) {
	if err := s.documents.Fence(ctx); err != nil {
		return nil, err
	}
	documents, err := s.documents.List(kind)
	if err != nil {
		return nil, err
	}
	files := make([]inbound.RuleFile, len(documents))
	for i, d := range documents {
		if files[i], err = s.fileOf(d); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// File returns a file.
func (s *Service) File(ctx context.Context, name string) (inbound.RuleFile, error) {
	if err := s.documents.Fence(ctx); err != nil {
		return inbound.RuleFile{}, err
	}
	d, err := s.documents.Get(kind, name)
	if err != nil {
		return inbound.RuleFile{}, err
	}
	return s.fileOf(d)
}

func (s *Service) fileOf(d outbound.Document) (inbound.RuleFile, error) {
	groups, err := s.parser.Parse(rule.FileOfAPI(d.Name), d.Content)
	return inbound.RuleFile{Name: d.Name, Text: d.Content, Groups: groups}, err
}

// errNoGroups rejects an empty file, which is more likely a failed upload than a request to remove all alerts.
var errNoGroups = fault.New(fault.Invalid, "invalid_rules", "the file has no rule groups; to stop evaluating its rules, remove the file")

// SetFile adds or replaces a file.
func (s *Service) SetFile(ctx context.Context, name string, content []byte) (f inbound.RuleFile, added bool, err error) {
	if err := s.parser.Check(rule.FileOfAPI(name), content); err != nil {
		return f, false, fault.Wrap(err, fault.Invalid, "invalid_rules", err.Error())
	}
	groups, err := s.parser.Parse(rule.FileOfAPI(name), content)
	if err != nil {
		return f, false, fault.Wrap(err, fault.Invalid, "invalid_rules", err.Error())
	}
	if len(groups) == 0 {
		return f, false, errNoGroups
	}
	_, err = s.documents.Get(kind, name)
	added = fault.KindOf(err) == fault.NotFound
	if _, err := s.documents.Put(ctx, outbound.Document{Kind: kind, Name: name, Revision: outbound.AnyRevision, Content: content}); err != nil {
		return f, false, err
	}
	return inbound.RuleFile{Name: name, Text: content, Groups: groups}, added, nil
}

// RemoveFile removes a file.
func (s *Service) RemoveFile(ctx context.Context, name string) error {
	return s.documents.Delete(ctx, kind, name, outbound.AnyRevision)
}

// Reader parses the stored files again whenever they change. It is not safe for concurrent use.
type Reader struct {
	service *Service
	known   []outbound.Document
	invalid error // why some of known do not parse
}

// Reader returns a reader that has read nothing yet.
func (s *Service) Reader() *Reader { return &Reader{service: s} }

// Read returns the groups of all files as this node knows them, and whether they have changed since the last call. It
// skips files that do not parse, which another version may have written; every call returns their errors.
func (r *Reader) Read() (groups []rule.Group, changed bool, err error) {
	documents, err := r.service.documents.List(kind)
	if err != nil || slices.EqualFunc(documents, r.known, func(a, b outbound.Document) bool {
		return a.Name == b.Name && a.Revision == b.Revision && bytes.Equal(a.Content, b.Content)
	}) {
		return nil, false, errors.Join(err, r.invalid)
	}
	r.known, r.invalid = documents, nil
	for _, d := range documents {
		f, invalid := r.service.fileOf(d)
		if invalid != nil {
			r.invalid = errors.Join(r.invalid, invalid)
			continue
		}
		groups = append(groups, f.Groups...)
	}
	return groups, true, r.invalid
}
