package cluster

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Limits on config objects. Every node holds them all in memory, and they are stored and sent with every change of the
// state.
const (
	// ConfigObjectNameBytesMax bounds a config object's kind and its name.
	ConfigObjectNameBytesMax = 200
	// ConfigObjectBytesMax bounds the stored, compressed content of a config object.
	ConfigObjectBytesMax = 256 << 10
	// ConfigObjectsBytesMax bounds the stored content of all config objects.
	ConfigObjectsBytesMax = 1 << 20
	// ConfigObjectsMax bounds the number of config objects.
	ConfigObjectsMax = 1000
)

// ErrConfigObjectsFull is returned when the config objects would exceed their total limits.
var ErrConfigObjectsFull = fault.Newf(fault.Exhausted, "documents_full",
	"the cluster stores at most %d config objects, such as rule files, with a total of %d KiB after gzip; remove some",
	ConfigObjectsMax, ConfigObjectsBytesMax>>10)

// AnyRevision matches any revision of a config object, including its absence.
const AnyRevision = ^uint64(0)

// ConfigObject is a small piece of configuration, such as a rule file, that the cluster state stores for a component.
type ConfigObject struct {
	Kind     string // the component that it belongs to
	Name     string // unique in its kind
	Revision uint64 // the epoch of the state in which it was last changed
	Content  []byte // never changed in place
}

// ConfigObjects returns all config objects, sorted by kind and name. Callers must not change them.
func (s *State) ConfigObjects() []ConfigObject { return s.objects }

// ConfigObject returns the config object with this kind and name.
func (s *State) ConfigObject(kind, name string) (ConfigObject, bool) {
	i, found := s.findConfigObject(kind, name)
	if !found {
		return ConfigObject{}, false
	}
	return s.objects[i], true
}

func (s *State) findConfigObject(kind, name string) (int, bool) {
	return slices.BinarySearchFunc(s.objects, ConfigObject{Kind: kind, Name: name}, compareConfigObjects)
}

func compareConfigObjects(a, b ConfigObject) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
}

// PutConfigObject adds a config object or replaces its content. d.Revision must be the stored one, 0 if there is none,
// or AnyRevision. Storing the same content again changes nothing, so the call is idempotent.
func (s *State) PutConfigObject(d ConfigObject) error {
	i, found := s.findConfigObject(d.Kind, d.Name)
	if found && slices.Equal(s.objects[i].Content, d.Content) {
		return nil
	}
	if err := s.checkRevision(d.Kind, d.Name, d.Revision); err != nil {
		return err
	}
	objects := slices.Clone(s.objects) // clones of the state share them
	if !found {
		objects = slices.Insert(objects, i, d)
	}
	s.epoch++
	d.Revision = s.epoch
	objects[i] = d
	if err := checkConfigObjects(objects); err != nil {
		s.epoch--
		return err
	}
	s.objects = objects
	return nil
}

// DeleteConfigObject removes a config object if it has this revision, which may be AnyRevision.
func (s *State) DeleteConfigObject(kind, name string, revision uint64) error {
	i, found := s.findConfigObject(kind, name)
	if !found {
		return ErrNoConfigObject(kind, name)
	}
	if err := s.checkRevision(kind, name, revision); err != nil {
		return err
	}
	s.objects = slices.Delete(slices.Clone(s.objects), i, i+1)
	s.epoch++
	return nil
}

// ErrNoConfigObject returns the error for a config object that does not exist.
func ErrNoConfigObject(kind, name string) error {
	return fault.Newf(fault.NotFound, "document_unknown", "there is no %s named %s", kind, fault.Quote(name))
}

func (s *State) checkRevision(kind, name string, revision uint64) error {
	if stored, _ := s.ConfigObject(kind, name); revision != AnyRevision && revision != stored.Revision {
		return fault.Newf(fault.Conflict, "document_changed",
			"the %s named %s was changed concurrently; read it again", kind, fault.Quote(name))
	}
	return nil
}

// CheckConfigObjectName returns an error for a name or kind that cannot be stored.
func CheckConfigObjectName(name string) error {
	if name == "" || len(name) > ConfigObjectNameBytesMax || !utf8.ValidString(name) ||
		strings.ContainsFunc(name, unicode.IsControl) {
		return fault.Newf(fault.Invalid, "invalid_name",
			"%s is not a valid config object name; expected 1 to %d bytes of text",
			fault.Quote(name), ConfigObjectNameBytesMax)
	}
	return nil
}

// checkConfigObjects returns an error for config objects that exceed a limit or whose names cannot be stored.
func checkConfigObjects(objects []ConfigObject) error {
	if len(objects) > ConfigObjectsMax {
		return ErrConfigObjectsFull
	}
	all := 0
	for _, d := range objects {
		if err := cmp.Or(CheckConfigObjectName(d.Kind), CheckConfigObjectName(d.Name)); err != nil {
			return err
		}
		if len(d.Content) > ConfigObjectBytesMax {
			return fault.Newf(fault.Invalid, "document_too_large",
				"the %s named %q takes %d bytes after gzip, over the limit of %d; split it",
				d.Kind, d.Name, len(d.Content), ConfigObjectBytesMax)
		}
		all += len(d.Content)
	}
	if all > ConfigObjectsBytesMax {
		return ErrConfigObjectsFull
	}
	return nil
}
