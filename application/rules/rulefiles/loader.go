package rulefiles

import (
	"bytes"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/raftmetrics/raftmetrics/application/rules"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// source is the name of the stored files in the registry.
const source = "api"

// Loader keeps the groups of the stored files in a registry. Only Err is safe for concurrent use.
type Loader struct {
	files    *Service
	registry *rules.Registry
	observer outbound.Observer

	loaded  []outbound.Document
	invalid error // why some of loaded do not parse
	err     atomic.Pointer[error]
}

// NewLoader returns a loader that has loaded nothing yet.
func NewLoader(files *Service, registry *rules.Registry, observer outbound.Observer) *Loader {
	return &Loader{files: files, registry: registry, observer: observer}
}

// Load updates the registry from the files as this node knows them. It skips files that do not parse, which another
// version may have written. The returned channel is closed when Load should be called again.
func (l *Loader) Load() (again <-chan struct{}) {
	again = l.files.documents.Changed()
	groups, changed, err := l.read()
	// The error is set before groups leave the registry and cleared after they are back, so that they do not count as
	// removed in between.
	if err != nil {
		previous := l.err.Swap(&err)
		if changed || previous == nil {
			l.observer.RuleFilesFailed(err)
		}
	}
	if changed {
		l.registry.Set(source, groups)
	}
	if err == nil {
		l.err.Store(nil)
	}
	return again
}

// Err returns why groups of stored files are missing from the registry, or nil.
func (l *Loader) Err() error {
	if err := l.err.Load(); err != nil {
		return *err
	}
	return nil
}

// Failures implements outbound.FailureSource.
func (l *Loader) Failures() []target.Failure {
	if err := l.Err(); err != nil {
		return []target.Failure{
			target.NewFailure(target.PartStoredRules, "", "a stored rule file does not load: %v", err),
		}
	}
	return nil
}

// read parses the files if they have changed. Every call returns the errors of those that do not parse.
func (l *Loader) read() (groups []rule.Group, changed bool, err error) {
	documents, err := l.files.documents.List(kind)
	if err != nil || slices.EqualFunc(documents, l.loaded, isSame) {
		return nil, false, errors.Join(err, l.invalid)
	}
	l.loaded, l.invalid = documents, nil
	for _, d := range documents {
		f, err := l.files.fileOf(d)
		if err != nil {
			l.invalid = errors.Join(l.invalid, err)
			continue
		}
		groups = append(groups, f.Groups...)
	}
	return groups, true, l.invalid
}

func isSame(a, b outbound.Document) bool {
	return a.Name == b.Name && a.Revision == b.Revision && bytes.Equal(a.Content, b.Content)
}
