package objectstore

import (
	"sync"

	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// storesMax bounds the stores that are kept open. A node uses one, or two while its archive moves.
const storesMax = 16

// Stores opens stores with one set of options, and keeps them, with their connections and credentials.
type Stores struct {
	options Options

	mu struct {
		sync.Mutex
		open map[string]outbound.ObjectStore
	}
}

var _ outbound.ObjectStores = (*Stores)(nil)

// NewStores returns the Stores that options give access to.
func NewStores(options Options) *Stores {
	s := &Stores{options: options}
	s.mu.open = map[string]outbound.ObjectStore{}
	return s
}

// Open implements outbound.ObjectStores.
func (s *Stores) Open(url string) (outbound.ObjectStore, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if store, ok := s.mu.open[url]; ok {
		return store, nil
	}
	store, err := Open(url, s.options)
	if err != nil {
		return nil, err
	}
	if len(s.mu.open) == storesMax {
		clear(s.mu.open)
	}
	s.mu.open[url] = store
	return store, nil
}
