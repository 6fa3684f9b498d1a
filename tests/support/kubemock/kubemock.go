// Package kubemock is a Kubernetes API server for tests. It serves list and watch in JSON, on loopback.
package kubemock

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// host is an address of loopback that nothing else uses, so that the port is still free when the server restarts.
const host = "127.0.0.46"

// fields is a JSON object.
type fields = map[string]any

// Server is an API server. Its methods are safe for concurrent use, except for Stop and Start.
type Server struct {
	t       *testing.T
	address string
	http    *http.Server

	mu struct {
		sync.Mutex
		events  []event // the resource version after event i is i+2, since 0 means any
		expired int     // the number of events that watches can no longer get
		changed chan struct{}
		allowed func(verb, resource string) bool
		lists   int
	}
}

type event struct {
	kind   string
	object Object
}

// New starts a server without objects, until the test ends.
func New(t *testing.T) *Server {
	t.Helper()
	s := &Server{t: t, address: host + ":0"}
	s.mu.changed = make(chan struct{})
	s.Start()
	t.Cleanup(s.Stop)
	return s
}

// URL returns the value for api_server.
func (s *Server) URL() string { return "http://" + s.address }

// Start listens again after Stop.
func (s *Server) Start() {
	s.t.Helper()
	listener, err := net.Listen("tcp", s.address)
	if err != nil {
		s.t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(s.serve), ReadHeaderTimeout: time.Minute}
	s.address, s.http = listener.Addr().String(), server
	go func() { _ = server.Serve(listener) }() // until Stop
}

// Stop closes all connections, and refuses new ones. Objects can still be changed.
func (s *Server) Stop() { _ = s.http.Close() }

// Allow has the server deny the requests that allowed rejects. nil allows all.
func (s *Server) Allow(allowed func(verb, resource string) bool) {
	s.change(func() { s.mu.allowed = allowed })
}

// Put adds or replaces objects.
func (s *Server) Put(objects ...Object) {
	s.change(func() {
		for _, o := range objects {
			kind := "ADDED"
			if _, exists := s.current()[o.key()]; exists {
				kind = "MODIFIED"
			}
			s.record(kind, o)
		}
	})
}

// Delete removes an object.
func (s *Server) Delete(o Object) { s.change(func() { s.record("DELETED", o) }) }

// Expire removes one object and adds another, and drops the history before any watch has seen that. The watches end
// with 410 Gone.
func (s *Server) Expire(deleted, added Object) {
	s.change(func() {
		s.record("DELETED", deleted)
		s.record("ADDED", added)
		s.mu.expired = len(s.mu.events)
	})
}

// Lists returns the number of lists that were served.
func (s *Server) Lists() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.lists
}

func (s *Server) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
	close(s.mu.changed)
	s.mu.changed = make(chan struct{})
}

func (s *Server) record(kind string, o Object) {
	o.version = len(s.mu.events) + 2
	s.mu.events = append(s.mu.events, event{kind, o})
}

func (s *Server) current() map[string]Object {
	objects := map[string]Object{}
	for _, e := range s.mu.events {
		objects[e.object.key()] = e.object
		if e.kind == "DELETED" {
			delete(objects, e.object.key())
		}
	}
	return objects
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	resource, verb, query := path.Base(r.URL.Path), "list", r.URL.Query()
	if query.Get("watch") == "true" {
		verb = "watch"
	}
	selected := func(o Object) bool {
		return o.resource == resource &&
			(!strings.Contains(r.URL.Path, "/namespaces/") || path.Base(path.Dir(r.URL.Path)) == o.Namespace)
	}
	s.mu.Lock()
	allowed := s.mu.allowed == nil || s.mu.allowed(verb, resource)
	s.mu.Unlock()
	reject := func(code int, reason, message string) {
		w.WriteHeader(code)
		send(w, status(code, reason, message))
	}
	switch {
	case !allowed:
		reject(http.StatusForbidden, "Forbidden", fmt.Sprintf("cannot %s resource %q", verb, resource))
	case query.Has("sendInitialEvents"): // Clients then list and watch.
		reject(http.StatusUnprocessableEntity, "Invalid", "sendInitialEvents is not enabled")
	case verb == "list":
		send(w, s.list(resource, selected))
	default:
		s.watch(w, r, selected)
	}
}

func (s *Server) list(resource string, selected func(Object) bool) fields {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.lists++
	objects, items := s.current(), []fields{}
	for _, key := range slices.Sorted(maps.Keys(objects)) {
		if selected(objects[key]) {
			items = append(items, objects[key].fields())
		}
	}
	return fields{
		"kind": kinds[resource].name + "List", "apiVersion": kinds[resource].version, "items": items,
		"metadata": fields{"resourceVersion": strconv.Itoa(len(s.mu.events) + 1)},
	}
}

func (s *Server) watch(w http.ResponseWriter, r *http.Request, selected func(Object) bool) {
	version, _ := strconv.Atoi(r.URL.Query().Get("resourceVersion"))
	for seen := max(version-1, 0); ; {
		s.mu.Lock()
		events, expired, changed := s.mu.events, s.mu.expired, s.mu.changed
		s.mu.Unlock()
		if seen < expired {
			send(w, fields{"type": "ERROR", "object": status(http.StatusGone, "Expired", "too old resource version")})
			return
		}
		for ; seen < len(events); seen++ {
			if e := events[seen]; selected(e.object) {
				send(w, fields{"type": e.kind, "object": e.object.fields()})
			}
		}
		_ = http.NewResponseController(w).Flush() // see send
		select {
		case <-changed:
		case <-r.Context().Done():
			return
		}
	}
}

func status(code int, reason, message string) fields {
	return fields{
		"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code, "reason": reason, "message": message,
	}
}

func send(w http.ResponseWriter, value fields) {
	_ = json.NewEncoder(w).Encode(value) // The client may be gone.
}
