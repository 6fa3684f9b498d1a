package rulefiles_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/application/rules/rulefiles"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
	"github.com/raftmetrics/raftmetrics/tests/mocks/outboundmock"
)

const kind = "rule file"

var (
	errUnknown  = fault.New(fault.NotFound, "document_unknown", "none")
	errNoLeader = fault.New(fault.Unavailable, "no_leader", "no leader")
	errSyntax   = errors.New("line 1 is invalid")
)

// rig is a service on mocks. Its parser returns one group that is named like the content, except for "invalid" and "".
// The group has a rule for each of the content's parts between commas.
type rig struct {
	*rulefiles.Service
	ctrl      *gomock.Controller
	documents *outboundmock.MockDocumentsMockRecorder
	parser    *outboundmock.MockRuleParserMockRecorder
}

func newRig(t *testing.T) rig {
	t.Helper()
	ctrl := gomock.NewController(t)
	documents, parser := outboundmock.NewMockDocuments(ctrl), outboundmock.NewMockRuleParser(ctrl)
	parse := func(file string, content []byte) ([]rule.Group, error) {
		switch string(content) {
		case "invalid":
			return nil, errSyntax
		case "":
			return nil, nil
		}
		group := rule.Group{File: file, Name: string(content)}
		for expression := range strings.SplitSeq(group.Name, ",") {
			group.Rules = append(group.Rules, rule.Rule{Alert: "A", Expression: expression})
		}
		return []rule.Group{group}, nil
	}
	parser.EXPECT().Parse(gomock.Any(), gomock.Any()).DoAndReturn(parse).AnyTimes()
	parser.EXPECT().Unwrap(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ string, content []byte) ([]byte, error) {
			return bytes.TrimPrefix(content, []byte("wrapped ")), nil
		})
	return rig{rulefiles.New(documents, parser, checker{}), ctrl, documents.EXPECT(), parser.EXPECT()}
}

func file(name, content string) outbound.Document {
	return outbound.Document{Kind: kind, Name: name, Revision: 1, Content: []byte(content)}
}

func TestSetFileStoresTheContent(t *testing.T) {
	for _, isNew := range []bool{true, false} {
		r := newRig(t)
		r.parser.Check("api/a", []byte("g"))
		if get := r.documents.Get(kind, "a"); isNew {
			get.Return(outbound.Document{}, errUnknown)
		}
		want := outbound.Document{Kind: kind, Name: "a", Revision: outbound.AnyRevision, Content: []byte("g")}
		r.documents.Put(gomock.Any(), want)
		f, added, err := r.SetFile(t.Context(), "a", []byte("wrapped g"))
		if err != nil || added != isNew || len(f.Groups) != 1 || f.Groups[0].File != "api/a" {
			t.Errorf("SetFile = %+v, %v, %v, want the group and added = %v", f, added, err, isNew)
		}
	}
}

func TestSetFileStoresNoInvalidFile(t *testing.T) {
	for content, check := range map[string]error{"invalid": nil, "": nil, "g": errors.New("never evaluates")} {
		r := newRig(t)
		r.parser.Check("api/a", gomock.Any()).Return(check)
		_, _, err := r.SetFile(t.Context(), "a", []byte(content))
		if fault.KindOf(err) != fault.Invalid || fault.From(err).Code() != "invalid_rules" {
			t.Errorf("SetFile(%q) = %v, want invalid_rules", content, err)
		}
	}
}

func TestSetFileSeesALevelThatWasJustRaised(t *testing.T) {
	belowLevel := fault.New(fault.Conflict, "upgrade_needed", "a rule needs a higher level")
	for _, afterFence := range []error{nil, belowLevel} {
		r := newRig(t)
		gomock.InOrder(
			r.parser.Check("api/a", gomock.Any()).Return(belowLevel),
			r.documents.Fence(gomock.Any()),
			r.parser.Check("api/a", gomock.Any()).Return(afterFence),
		)
		if afterFence == nil {
			r.documents.Get(kind, "a")
			r.documents.Put(gomock.Any(), gomock.Any())
		}
		if _, _, err := r.SetFile(t.Context(), "a", []byte("g")); !errors.Is(err, afterFence) {
			t.Errorf("SetFile = %v, want %v", err, afterFence)
		}
	}
}

func TestEachMistakeQuotesAnExcerpt(t *testing.T) {
	r := newRig(t)
	huge := errors.New("not a duration: " + strings.Repeat("x", 200_000))
	r.parser.Check("api/a", gomock.Any()).Return(errors.Join(huge, errors.New("line 7 is wrong"), huge))
	_, _, err := r.SetFile(t.Context(), "a", []byte("g"))
	if got := fault.From(err).Message(); len(got) > 5000 || !strings.Contains(got, "line 7 is wrong") {
		t.Errorf("the message has %d bytes, want excerpts of all three mistakes", len(got))
	}
}

// TestReadsAreFenced also shows that stored files are parsed but not checked.
func TestReadsAreFenced(t *testing.T) {
	r := newRig(t)
	gomock.InOrder(
		r.documents.Fence(gomock.Any()), r.documents.Get(kind, "a").Return(file("a", "g"), nil),
		r.documents.Fence(gomock.Any()), r.documents.List(kind).Return([]outbound.Document{file("a", "g")}, nil),
		r.documents.Fence(gomock.Any()).Return(errNoLeader).Times(2),
	)
	if f, err := r.File(t.Context(), "a"); err != nil || string(f.Text) != "g" || len(f.Groups) != 1 {
		t.Errorf("File = %+v, %v, want the file with its group", f, err)
	}
	if all, err := r.Files(t.Context()); err != nil || len(all) != 1 || all[0].Name != "a" {
		t.Errorf("Files = %+v, %v, want a", all, err)
	}
	_, errOne := r.File(t.Context(), "a")
	_, errAll := r.Files(t.Context())
	if !errors.Is(errOne, errNoLeader) || !errors.Is(errAll, errNoLeader) {
		t.Errorf("without a leader: %v and %v, want %v", errOne, errAll, errNoLeader)
	}
}

func TestRemoveFile(t *testing.T) {
	r := newRig(t)
	r.documents.Delete(gomock.Any(), kind, "a", outbound.AnyRevision).Return(errUnknown)
	if err := r.RemoveFile(t.Context(), "a"); !errors.Is(err, errUnknown) {
		t.Errorf("RemoveFile = %v, want %v", err, errUnknown)
	}
}

func TestLoaderFollowsTheStoredFiles(t *testing.T) {
	r, registry := newRig(t), rules.NewRegistry()
	observer := outboundmock.NewMockObserver(r.ctrl)
	loader := rulefiles.NewLoader(r.Service, registry, observer)
	load := func(stored []outbound.Document, listErr error, wantGroups string, wantChange bool, wantErr error) {
		t.Helper()
		gomock.InOrder(r.documents.Changed(), r.documents.List(kind).Return(stored, listErr))
		_, before := registry.Groups()
		loader.Load()
		groups, after := registry.Groups()
		var names []string
		for _, g := range groups {
			names = append(names, g.Name)
		}
		if strings.Join(names, ",") != wantGroups || (before != after) != wantChange ||
			!errors.Is(loader.Err(), wantErr) {
			t.Errorf("groups %q, changed %v, error %v; want %q, %v, %v",
				names, before != after, loader.Err(), wantGroups, wantChange, wantErr)
		}
		if failures := loader.Failures(); (len(failures) == 1) != (wantErr != nil) {
			t.Errorf("failures %v with the error %v", failures, wantErr)
		}
	}
	load(nil, nil, "", false, nil)
	load([]outbound.Document{file("a", "g")}, nil, "g", true, nil)
	load([]outbound.Document{file("a", "g")}, nil, "g", false, nil)

	observer.EXPECT().RuleFilesFailed(gomock.Any())
	load(nil, errNoLeader, "g", false, errNoLeader)

	// Another version has stored what this one cannot parse. The other files count, and the failure is logged once.
	mixed := []outbound.Document{file("a", "invalid"), file("b", "h")}
	observer.EXPECT().RuleFilesFailed(gomock.Any())
	load(mixed, nil, "h", true, errSyntax)
	load(mixed, nil, "h", false, errSyntax)
	load(nil, nil, "", true, nil)
}
