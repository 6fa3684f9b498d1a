package s3test

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"
)

// Op is a kind of request.
type Op string

// The kinds of request. An object of up to one part is written by Put; a larger one by Begin, Part and Complete.
const (
	Any      Op = ""
	Head     Op = "head"
	Get      Op = "get"
	List     Op = "list"
	Put      Op = "put"
	Begin    Op = "begin"
	Part     Op = "part"
	Complete Op = "complete"
	Abort    Op = "abort"
	Delete   Op = "delete"
)

// Effect is what a fault does to a request.
type Effect string

// The effects. The client makes four attempts of each request, so a shorter fault goes unnoticed by its caller.
const (
	InternalError Effect = "500"            // responds 500 InternalError
	SlowDown      Effect = "503"            // responds 503 SlowDown, which is retried for the time of a stall
	ProxyNotFound Effect = "404"            // responds 404 with a page that is not the service's
	Denied        Effect = "403"            // responds 403 AccessDenied, which is not retried
	ErrorIn200    Effect = "error in 200"   // responds 200 with an error as the body, as Complete may
	Slow          Effect = "slow"           // responds after slowDelay
	Hang          Effect = "hang"           // never responds
	CutRequest    Effect = "cut request"    // closes the connection in the middle of the request's body
	LoseResponse  Effect = "lose response"  // executes the request, and closes the connection without a response
	CutResponse   Effect = "cut response"   // closes the connection in the middle of the response's body
	StallResponse Effect = "stall response" // sends half of the response's body, and then nothing
	ConfirmOnly   Effect = "confirm only"   // responds to Complete with success, but creates no object
	NoSuchUpload  Effect = "no such upload" // executes Complete, but responds that the upload is unknown

	RefuseConditions Effect = "refuse conditions" // responds 501 NotImplemented to a request with If-None-Match
	IgnoreConditions Effect = "ignore conditions" // executes the request without its If-None-Match
)

const slowDelay = 200 * time.Millisecond

// Fault hits the requests that match it.
type Fault struct {
	Effect Effect
	Op     Op
	Key    string // a part of the object's key; empty: any
	After  int    // matching requests that pass first
	Times  int    // requests that it hits; 0: all, until Heal
}

// Inject adds a fault. Of several that match a request, the first applies.
func (s *Server) Inject(f Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.faults = append(s.mu.faults, &f)
}

// Heal removes all faults. Requests that hang stay so until their client gives up.
func (s *Server) Heal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.faults = nil
}

// effectOn counts a request and returns what happens to it.
func (s *Server) effectOn(op Op, key string) Effect {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.requests[op]++
	s.mu.requests[Any]++
	for i, f := range s.mu.faults {
		if f.Op != Any && f.Op != op || !strings.Contains(key, f.Key) {
			continue
		}
		if f.After > 0 {
			f.After--
			continue
		}
		f.Times--
		if f.Times == 0 {
			s.mu.faults = slices.Delete(s.mu.faults, i, i+1)
		}
		return f.Effect
	}
	return ""
}

func classify(r *http.Request) (op Op, key string) {
	_, key, _ = strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	if key == "" {
		return List, r.URL.Query().Get("prefix")
	}
	if r.URL.Query().Has("uploadId") {
		return map[string]Op{http.MethodPut: Part, http.MethodPost: Complete, http.MethodDelete: Abort}[r.Method], key
	}
	if r.Method == http.MethodPost {
		return Begin, key
	}
	return Op(strings.ToLower(r.Method)), key
}

func (s *Server) serveWithFaults(w http.ResponseWriter, r *http.Request) {
	op, key := classify(r)
	switch effect := s.effectOn(op, key); effect {
	case InternalError:
		writeError(w, http.StatusInternalServerError, "InternalError")
	case SlowDown:
		writeError(w, http.StatusServiceUnavailable, "SlowDown")
	case ProxyNotFound:
		http.NotFound(w, r)
	case Denied:
		writeError(w, http.StatusForbidden, "AccessDenied")
	case ErrorIn200:
		writeError(w, http.StatusOK, "InternalError")
	case ConfirmOnly:
		w.Write([]byte("<CompleteMultipartUploadResult><Bucket>bucket</Bucket></CompleteMultipartUploadResult>"))
	case NoSuchUpload:
		s.serve(httptest.NewRecorder(), r, op, key)
		writeError(w, http.StatusNotFound, "NoSuchUpload")
	case RefuseConditions:
		if r.Header.Get("If-None-Match") != "" {
			writeError(w, http.StatusNotImplemented, "NotImplemented")
			return
		}
		s.serve(w, r, op, key)
	case IgnoreConditions:
		r.Header.Del("If-None-Match")
		s.serve(w, r, op, key)
	case Slow:
		time.Sleep(slowDelay)
		s.serve(w, r, op, key)
	case Hang:
		s.hang(r)
	case CutRequest:
		_, _ = io.CopyN(io.Discard, r.Body, r.ContentLength/2)
		panic(http.ErrAbortHandler)
	case LoseResponse:
		s.serve(httptest.NewRecorder(), r, op, key)
		panic(http.ErrAbortHandler)
	case CutResponse, StallResponse:
		whole := httptest.NewRecorder()
		s.serve(whole, r, op, key)
		maps.Copy(w.Header(), whole.Header())
		w.WriteHeader(whole.Code)
		w.Write(whole.Body.Bytes()[:whole.Body.Len()/2])
		_ = http.NewResponseController(w).Flush()
		if effect == StallResponse {
			s.hang(r)
		}
		panic(http.ErrAbortHandler)
	default:
		s.serve(w, r, op, key)
	}
}

// hang waits until the client gives up, which net/http notices only after the request's body.
func (s *Server) hang(r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	select {
	case <-r.Context().Done():
	case <-s.stopped:
	}
	panic(http.ErrAbortHandler)
}

func writeError(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	w.Write(fmt.Appendf(nil, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, http.StatusText(status)))
}
