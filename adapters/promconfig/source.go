package promconfig

import (
	"bytes"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/prometheus/config"
	"go.yaml.in/yaml/v3"

	"github.com/raftmetrics/raftmetrics/adapters/format/yamlhint"
	"github.com/raftmetrics/raftmetrics/adapters/format/yamllimit"
	"github.com/raftmetrics/raftmetrics/domain/target"
)

// Source holds the current setup. It is safe for concurrent use.
type Source struct {
	// Features may be set before the first Use.
	Features Features

	path   string // of the configuration file
	logger *slog.Logger

	mu struct {
		sync.Mutex
		current *Setup
		file    *Setup   // from the configuration file alone
		nodes   []string // targets of the self-scrape job
		changed chan struct{}
		content []byte // at the last call of Named
		names   []string
		paths   []string // last result of Named
		reloads int
	}
}

// NewSource returns a source for the configuration file in path. Its setup is empty until Use.
func NewSource(path string, logger *slog.Logger) *Source {
	s := &Source{path: path, logger: logger}
	if whole, err := filepath.Abs(path); err == nil {
		s.path = whole
	}
	empty := config.DefaultConfig
	s.mu.file, s.mu.changed = &Setup{Config: &empty, Loaded: time.Now()}, make(chan struct{})
	s.mu.current = s.mu.file
	return s
}

// Current returns the setup in use, which is never nil.
func (s *Source) Current() *Setup {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.current
}

// ExternalLabels returns the external labels of the setup in use.
func (s *Source) ExternalLabels() map[string]string {
	return s.Current().Config.GlobalConfig.ExternalLabels.Map()
}

// Failures returns the parts of the files that are invalid and not in use.
func (s *Source) Failures() []target.Failure { return s.Current().Failures }

// JobNames returns the names of the current scrape jobs, sanitized as in target.Failure.
func (s *Source) JobNames() (names []string) {
	for _, job := range s.Current().Config.ScrapeConfigs {
		names = append(names, target.ErrorText(job.JobName))
	}
	return names
}

// Changed returns a channel that is closed when the setup changes. Call it before Current.
func (s *Source) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.changed
}

// Named returns the sorted paths of the files that a configuration file with this content references, with patterns
// expanded. It does not read them. If a directory cannot be read, the paths include it and the files that it had, so
// that the caller treats them as unreadable rather than removed.
func (s *Source) Named(content []byte) (paths []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.content == nil || !bytes.Equal(content, s.mu.content) {
		var names struct {
			Rules []string `yaml:"rule_files"`
			Jobs  []string `yaml:"scrape_config_files"`
		}
		if yamllimit.Check(content, yamllimit.ValuesMax) == nil { // Use reports the errors
			_ = yaml.Unmarshal(content, &names)
		}
		s.mu.content, s.mu.names = append([]byte{}, content...), slices.Concat(names.Rules, names.Jobs)
	}
	for _, pattern := range s.mu.names {
		if !filepath.IsAbs(pattern) {
			pattern = filepath.Join(filepath.Dir(s.path), pattern)
		}
		found, _ := filepath.Glob(pattern) // likewise
		paths = slices.Concat(paths, found, hiddenByErrors(pattern, s.mu.paths))
	}
	slices.Sort(paths)
	s.mu.paths = slices.Compact(paths)
	return slices.Clone(s.mu.paths)
}

// hiddenByErrors returns what filepath.Glob may miss because it ignores I/O errors: the previous matches of a pattern
// that are not known to be gone, and the directory in which its search begins if that cannot be read.
func hiddenByErrors(pattern string, previous []string) (paths []string) {
	for _, path := range previous {
		if !matches([]string{pattern}, path) {
			continue
		}
		if _, err := os.Lstat(path); !isAbsent(err) {
			paths = append(paths, path)
		}
	}
	if i := strings.IndexAny(pattern, wildcards); i >= 0 {
		directory := filepath.Dir(pattern[:i])
		if _, err := os.ReadDir(directory); err != nil && !isAbsent(err) {
			paths = append(paths, directory)
		}
	}
	return paths
}

// wildcards are the characters that make a path a pattern.
const wildcards = `*?[\`

func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// CountReload records that an operator has asked for the next Use.
func (s *Source) CountReload() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.reloads++
}

// Use applies a configuration file with this content, and the files that Named returned for it. A nil content marks an
// unreadable file, whose last version stays in use. An error names the line and leaves the setup unchanged.
func (s *Source) Use(content []byte, paths []string, contents [][]byte) error {
	named := make([]File, len(paths))
	for i, path := range paths {
		named[i] = File{Name: nameIn(filepath.Dir(s.path), path), Path: path, Content: contents[i]}
	}
	s.mu.Lock()
	previous := s.mu.file
	s.mu.Unlock()
	next, err := s.parse(content, named, previous)
	if err != nil {
		return yamlhint.Add(err, content)
	}
	next.Loaded = time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	next.Reloads = s.mu.reloads
	s.mu.file = next
	s.changeLocked()
	return nil
}
