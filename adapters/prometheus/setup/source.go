package setup

import (
	"bytes"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"

	"github.com/prometheus/prometheus/config"
	"go.yaml.in/yaml/v3"
)

// Source has the setup that is in use. It is safe for concurrent use.
type Source struct {
	path   string // of the configuration file
	logger *slog.Logger

	mu struct {
		sync.Mutex
		current *Setup
		file    *Setup   // what the configuration file says
		nodes   []string // that the cluster scrapes itself
		changed chan struct{}
		content []byte // at the last call of Named
		names   []string
	}
}

// NewSource returns a source for the configuration file in path. Its setup is empty until Use.
func NewSource(path string, logger *slog.Logger) *Source {
	s := &Source{path: path, logger: logger}
	if whole, err := filepath.Abs(path); err == nil {
		s.path = whole
	}
	empty := config.DefaultConfig
	s.mu.file, s.mu.changed = &Setup{Config: &empty}, make(chan struct{})
	s.mu.current = s.mu.file
	return s
}

// Current returns the setup in use, which is never nil.
func (s *Source) Current() *Setup {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.current
}

// Changed returns a channel that is closed when another setup is in use. Call it before Current.
func (s *Source) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.changed
}

// Named returns the paths of the files that a configuration file with this content names, also by patterns, in their order. It
// does not read them.
func (s *Source) Named(content []byte) (paths []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.content == nil || !bytes.Equal(content, s.mu.content) {
		var names struct {
			Rules []string `yaml:"rule_files"`
			Jobs  []string `yaml:"scrape_config_files"`
		}
		_ = yaml.Unmarshal(content, &names) // Use says what is wrong
		s.mu.content, s.mu.names = append([]byte{}, content...), slices.Concat(names.Rules, names.Jobs)
	}
	for _, pattern := range s.mu.names {
		if !filepath.IsAbs(pattern) {
			pattern = filepath.Join(filepath.Dir(s.path), pattern)
		}
		found, _ := filepath.Glob(pattern) // likewise
		paths = append(paths, found...)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// Use uses a configuration file with this content, and the files that Named returned for it. A nil content stands for
// a file that cannot be read, of which the last version stays in use. An error names the line, and changes nothing.
func (s *Source) Use(content []byte, paths []string, contents [][]byte) error {
	named := make([]File, len(paths))
	for i, path := range paths {
		named[i] = File{Name: nameIn(filepath.Dir(s.path), path), Path: path, Content: contents[i]}
	}
	s.mu.Lock()
	previous := s.mu.file
	s.mu.Unlock()
	next, err := parse(s.path, content, named, previous, s.logger)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.file = next
	s.changeLocked()
	return nil
}
