package model

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// How the inbox responds to notifications.
const (
	receiverWorks int32 = iota
	receiverSlow
	receiverHangs
	receiverFails
)

// subject is what a notification is about: the alert of a rule file, or the page of last resort of a node.
type subject struct {
	channel  string
	file, id int
	node     string
}

type notification struct {
	subject

	firing bool
	at     time.Time
}

func (n notification) String() string {
	return fmt.Sprintf("%s %+v firing=%v\n", n.at.UTC().Format(time.StampMilli), n.subject, n.firing)
}

// inbox receives notifications, and is a scrape target. It is safe for concurrent use.
type inbox struct {
	url  string
	mode atomic.Int32
	mu   struct {
		sync.Mutex
		received []notification
	}
}

func startInbox(t *testing.T) *inbox {
	t.Helper()
	in := &inbox{}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /{channel}", in.receive)
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		w.Write([]byte("scraped 1\n"))
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	in.url = server.URL
	return in
}

// inboxAlert is an alert in a notification, and in the history.
type inboxAlert struct {
	Status string
	Labels struct {
		File, ID int `json:",string"`
		Instance string
	}
}

func (a inboxAlert) subject(channel string) subject {
	return subject{channel, a.Labels.File, a.Labels.ID, a.Labels.Instance}
}

func (in *inbox) receive(w http.ResponseWriter, r *http.Request) {
	var message struct{ Alerts []inboxAlert }
	body, _ := io.ReadAll(r.Body) // A part of it is not valid JSON.
	mode := in.mode.Load()
	if mode == receiverHangs {
		<-r.Context().Done()
	}
	if json.Unmarshal(body, &message) != nil || mode == receiverFails || mode == receiverHangs {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	in.mu.Lock()
	for _, a := range message.Alerts {
		about := a.subject(r.PathValue("channel"))
		in.mu.received = append(in.mu.received, notification{about, a.Status == "firing", time.Now()})
	}
	in.mu.Unlock()
	if mode == receiverSlow {
		time.Sleep(time.Second)
	}
}

// received returns all notifications so far. The caller must not change them.
func (in *inbox) received() []notification {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.mu.received
}

// last returns the last notification about a subject, or one that is not firing and has no time.
func (in *inbox) last(about subject) notification {
	for _, n := range slices.Backward(in.received()) {
		if n.subject == about {
			return n
		}
	}
	return notification{subject: about}
}
