package rulefiles

import (
	"context"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// SetGroup adds or replaces one group of a file.
func (s *Service) SetGroup(ctx context.Context, file string, text []byte) (group string, err error) {
	err = s.edit(ctx, file, func(content []byte) (edited []byte, err error) {
		edited, group, err = s.parser.WithGroup(rule.FileOfAPI(file), content, text)
		return edited, invalidRules(err)
	})
	return group, err
}

// RemoveGroup removes one group of a file.
func (s *Service) RemoveGroup(ctx context.Context, file, group string) error {
	return s.edit(ctx, file, func(content []byte) ([]byte, error) { return s.parser.WithoutGroup(content, group) })
}

// EditRule adds, replaces or removes one rule of a file.
func (s *Service) EditRule(ctx context.Context, file string, edit rule.Edit) error {
	return s.edit(ctx, file, func(content []byte) ([]byte, error) {
		edited, err := s.parser.WithEdit(rule.FileOfAPI(file), content, edit)
		return edited, invalidRules(err)
	})
}

// edit replaces the content of a file, which is nil if the file does not exist, unless it has changed meanwhile.
// Otherwise it starts again, until ctx ends. Every conflict means that another edit has succeeded, and a node makes one
// edit at a time, so only few compete.
func (s *Service) edit(ctx context.Context, name string, change func(content []byte) ([]byte, error)) error {
	select {
	case s.editing <- struct{}{}:
		defer func() { <-s.editing }()
	case <-ctx.Done():
	}
	for ctx.Err() == nil {
		if conflict, err := s.tryEdit(ctx, name, change); !conflict {
			return err
		}
	}
	return context.Cause(ctx)
}

// tryEdit is one attempt of edit. conflict reports that it stored nothing, because the file has changed.
func (s *Service) tryEdit(
	ctx context.Context, name string, change func(content []byte) ([]byte, error),
) (conflict bool, err error) {
	if err := s.documents.Fence(ctx); err != nil {
		return false, err
	}
	d, err := s.documents.Get(kind, name)
	if err != nil && fault.KindOf(err) != fault.NotFound {
		return false, err
	}
	content, err := change(d.Content)
	if err != nil {
		return false, err
	}
	if err := s.checkExpressions(ctx, name, d.Content, s.groupsOf(name, content)); err != nil {
		return false, err
	}
	if content == nil {
		err = s.documents.Delete(ctx, kind, name, d.Revision)
	} else {
		_, err = s.documents.Put(ctx, outbound.Document{Kind: kind, Name: name, Revision: d.Revision, Content: content})
	}
	if fault.KindOf(err) == fault.NotFound { // the file was removed by another request, after Put or in place of Delete
		return false, nil
	}
	return err != nil && fault.From(err).Code() == "document_changed", err
}

// invalidRules returns the error for rules that the parser rejected with err, or nil. A conflict stays one: the
// rules are valid, but have changed meanwhile or need a higher format level.
func invalidRules(err error) error {
	if err == nil || fault.KindOf(err) == fault.Conflict {
		return err
	}
	mistakes := strings.Split(err.Error(), "\n")
	for i, mistake := range mistakes {
		mistakes[i] = fault.Shorten(mistake)
	}
	return fault.Wrap(err, fault.Invalid, "invalid_rules", strings.Join(mistakes, "\n"))
}
