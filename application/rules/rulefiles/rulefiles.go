// Package rulefiles keeps the rule files that are set over the API, in the state of the cluster.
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

// kind is the kind of the documents.
const kind = "rule file"

// Parser reads rule files. file is the File of their groups, and errors name it.
type Parser interface {
	// Parse returns the groups of a file. It accepts whatever an earlier release has stored.
	Parse(file string, text []byte) ([]rule.Group, error)
	// Check returns an error if a new file has something that could never be evaluated. It does so before Parse would take
	// long.
	Check(file string, text []byte) error
}

// Keeper keeps rule files. Its methods are those of inbound.Rules that are about files.
type Keeper struct {
	documents outbound.Documents
	parser    Parser
}

// New returns a keeper.
func New(documents outbound.Documents, parser Parser) *Keeper { return &Keeper{documents, parser} }

// Files returns all files by name.
func (k *Keeper) Files(ctx context.Context) ([]inbound.RuleFile, error) {
	if err := k.documents.Fence(ctx); err != nil {
		return nil, err
	}
	documents, err := k.documents.List(kind)
	if err != nil {
		return nil, err
	}
	files := make([]inbound.RuleFile, len(documents))
	for i, d := range documents {
		if files[i], err = k.fileOf(d); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// File returns a file.
func (k *Keeper) File(ctx context.Context, name string) (inbound.RuleFile, error) {
	if err := k.documents.Fence(ctx); err != nil {
		return inbound.RuleFile{}, err
	}
	d, err := k.documents.Get(kind, name)
	if err != nil {
		return inbound.RuleFile{}, err
	}
	return k.fileOf(d)
}

func (k *Keeper) fileOf(d outbound.Document) (inbound.RuleFile, error) {
	groups, err := k.parser.Parse(rule.FileOfAPI(d.Name), d.Content)
	return inbound.RuleFile{Name: d.Name, Text: d.Content, Groups: groups}, err
}

// errNoGroups refuses what is more likely a file that went missing on its way than the wish to have no alerts any more.
var errNoGroups = fault.New(fault.Invalid, "invalid_rules", "there are no groups of rules in it; to end the rules of a file, remove it")

// SetFile replaces a file, or adds it.
func (k *Keeper) SetFile(ctx context.Context, name string, text []byte) (f inbound.RuleFile, added bool, err error) {
	if err := k.parser.Check(rule.FileOfAPI(name), text); err != nil {
		return f, false, fault.Wrap(err, fault.Invalid, "invalid_rules", err.Error())
	}
	groups, err := k.parser.Parse(rule.FileOfAPI(name), text)
	if err != nil {
		return f, false, fault.Wrap(err, fault.Invalid, "invalid_rules", err.Error())
	}
	if len(groups) == 0 {
		return f, false, errNoGroups
	}
	_, err = k.documents.Get(kind, name)
	added = fault.KindOf(err) == fault.NotFound
	if _, err := k.documents.Put(ctx, outbound.Document{Kind: kind, Name: name, Revision: outbound.AnyRevision, Content: text}); err != nil {
		return f, false, err
	}
	return inbound.RuleFile{Name: name, Text: text, Groups: groups}, added, nil
}

// RemoveFile removes a file.
func (k *Keeper) RemoveFile(ctx context.Context, name string) error {
	return k.documents.Delete(ctx, kind, name, outbound.AnyRevision)
}

// Reader reads the groups of all files again when these change. It is not safe for concurrent use.
type Reader struct {
	keeper  *Keeper
	known   []outbound.Document
	invalid error // why some of known do not parse
}

// Reader returns a reader that has read nothing yet.
func (k *Keeper) Reader() *Reader { return &Reader{keeper: k} }

// Read returns the groups of all files as this node knows them, and whether there are others than at the last call. Files that
// cannot be read are left out: another version may have written them. Every call returns their errors.
func (r *Reader) Read() (groups []rule.Group, changed bool, err error) {
	documents, err := r.keeper.documents.List(kind)
	if err != nil || slices.EqualFunc(documents, r.known, func(a, b outbound.Document) bool {
		return a.Name == b.Name && a.Revision == b.Revision && bytes.Equal(a.Content, b.Content)
	}) {
		return nil, false, errors.Join(err, r.invalid)
	}
	r.known, r.invalid = documents, nil
	for _, d := range documents {
		f, wrong := r.keeper.fileOf(d)
		if wrong != nil {
			r.invalid = errors.Join(r.invalid, wrong)
			continue
		}
		groups = append(groups, f.Groups...)
	}
	return groups, true, r.invalid
}
