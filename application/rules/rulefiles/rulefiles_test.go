package rulefiles_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/rules/rulefiles"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// shelf keeps documents of one kind. Like the cluster's, they are read by their names.
type shelf struct {
	outbound.Documents
	kept []outbound.Document
}

func (s *shelf) Fence(context.Context) error { return nil }

func (s *shelf) List(string) ([]outbound.Document, error) { return slices.Clone(s.kept), nil }

func (s *shelf) Get(_, name string) (outbound.Document, error) {
	for _, d := range s.kept {
		if d.Name == name {
			return d, nil
		}
	}
	return outbound.Document{}, fault.New(fault.NotFound, "document_unknown", "none")
}

func (s *shelf) Put(_ context.Context, d outbound.Document) (outbound.Document, error) {
	d.Revision = uint64(len(s.kept) + 1)
	s.kept = append(s.kept, d)
	return d, nil
}

type parser struct{}

func (parser) Check(file string, content []byte) error {
	if bytes.HasPrefix(content, []byte("never")) {
		return errors.New(file + ": it could never be evaluated")
	}
	return nil
}

// Parse takes each file for a group that is called as its text, unless that is wrong.
func (parser) Parse(file string, content []byte) ([]rule.Group, error) {
	if bytes.HasPrefix(content, []byte("wrong")) {
		return nil, errors.New(file + ": line 1 is wrong")
	}
	if len(content) == 0 {
		return nil, nil
	}
	return []rule.Group{{File: file, Name: string(content)}}, nil
}

func TestFilesAreReadAgainWhenTheyChange(t *testing.T) {
	s := &shelf{}
	k := rulefiles.New(s, parser{})
	reader := k.Reader()
	if _, changed, err := reader.Read(); changed || err != nil {
		t.Fatalf("no files: %v, %v", changed, err)
	}
	for _, content := range []string{"wrong", ""} {
		if _, _, err := k.SetFile(t.Context(), "a", []byte(content)); fault.From(err).Code() != "invalid_rules" || len(s.kept) != 0 {
			t.Fatalf("the wrong file %q: %v, stored %v", content, err, s.kept)
		}
	}
	if _, added, err := k.SetFile(t.Context(), "a", []byte("first")); err != nil || !added {
		t.Fatalf("added %v, %v", added, err)
	}
	groups, changed, err := reader.Read()
	if err != nil || !changed || len(groups) != 1 || groups[0].File != "api/a" {
		t.Fatalf("read %v, %v, %v", groups, changed, err)
	}
	if _, changed, _ := reader.Read(); changed {
		t.Fatal("changed by itself")
	}
	// Another version has stored what this one cannot read: the other files count.
	s.kept = append(s.kept, outbound.Document{Name: "b", Revision: 9, Content: []byte("wrong")})
	if groups, changed, err := reader.Read(); err == nil || !changed || len(groups) != 1 {
		t.Fatalf("read %v, %v, %v", groups, changed, err)
	}
	if _, changed, err := reader.Read(); err == nil || changed {
		t.Fatalf("the second read: %v, %v, want the error again", changed, err)
	}
	s.kept = nil
	if groups, changed, err := reader.Read(); err != nil || !changed || len(groups) != 0 {
		t.Fatalf("read %v, %v, %v", groups, changed, err)
	}
}

func TestOnlyNewFilesAreChecked(t *testing.T) {
	k := rulefiles.New(&shelf{kept: []outbound.Document{{Name: "old", Content: []byte("never")}}}, parser{})
	if _, _, err := k.SetFile(t.Context(), "new", []byte("never")); fault.KindOf(err) != fault.Invalid {
		t.Errorf("SetFile: %v, want Invalid", err)
	}
	if groups, _, err := k.Reader().Read(); err != nil || len(groups) != 1 {
		t.Errorf("Read=%v, %v, want the stored group", groups, err)
	}
}
