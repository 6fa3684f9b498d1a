// Package rulefiles stores the rule files that are set through the API in the cluster state.
package rulefiles

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// kind is the kind of the config objects that hold rule files.
const kind = "rule file"

// Service implements the methods of inbound.Rules that concern rule files.
type Service struct {
	documents outbound.Documents
	parser    outbound.RuleParser
	checker   ExpressionChecker
	editing   chan struct{} // holds a value during an edit of a group
}

// New returns a service that stores rule files in documents.
func New(documents outbound.Documents, parser outbound.RuleParser, checker ExpressionChecker) *Service {
	return &Service{documents: documents, parser: parser, checker: checker, editing: make(chan struct{}, 1)}
}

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
var errNoGroups = fault.New(fault.Invalid, "invalid_rules",
	"the file has no rule groups; to stop evaluating its rules, remove the file")

// SetFile adds or replaces a file.
func (s *Service) SetFile(
	ctx context.Context, name string, content []byte,
) (f inbound.RuleFile, added bool, err error) {
	if content, err = s.parser.Unwrap(rule.FileOfAPI(name), content); err != nil {
		return f, false, invalidRules(err)
	}
	if err := s.check(ctx, name, content); err != nil {
		return f, false, err
	}
	groups, err := s.parser.Parse(rule.FileOfAPI(name), content)
	if err != nil {
		return f, false, invalidRules(err)
	}
	if len(groups) == 0 {
		return f, false, errNoGroups
	}
	stored, err := s.documents.Get(kind, name)
	added = fault.KindOf(err) == fault.NotFound
	if err := s.checkExpressions(ctx, name, stored.Content, groups); err != nil {
		return f, false, err
	}
	if _, err := s.documents.Put(ctx,
		outbound.Document{Kind: kind, Name: name, Revision: outbound.AnyRevision, Content: content}); err != nil {
		return f, false, err
	}
	return inbound.RuleFile{Name: name, Text: content, Groups: groups}, added, nil
}

// check returns an error for a file that may not be stored. Before it rejects a file for the format level, it catches
// up with the cluster, since another node may have raised the level a moment ago.
func (s *Service) check(ctx context.Context, name string, content []byte) error {
	err := s.parser.Check(rule.FileOfAPI(name), content)
	if fault.KindOf(err) != fault.Conflict {
		return invalidRules(err)
	}
	if err := s.documents.Fence(ctx); err != nil {
		return err
	}
	return invalidRules(s.parser.Check(rule.FileOfAPI(name), content))
}

// RemoveFile removes a file.
func (s *Service) RemoveFile(ctx context.Context, name string) error {
	return s.documents.Delete(ctx, kind, name, outbound.AnyRevision)
}
