package notify_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/application/notify"
	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// shelf keeps documents in memory.
type shelf struct {
	outbound.Documents
	mu      sync.Mutex
	list    []outbound.Document
	changed chan struct{}
}

func (s *shelf) Fence(context.Context) error { return nil }

func (s *shelf) List(string) ([]outbound.Document, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.list), nil
}

func (s *shelf) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

func (s *shelf) change(name string, d ...outbound.Document) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = append(slices.DeleteFunc(s.list, func(old outbound.Document) bool { return old.Name == name }), d...)
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *shelf) Put(_ context.Context, d outbound.Document) (outbound.Document, error) {
	s.change(d.Name, d)
	return d, nil
}

func (s *shelf) Delete(_ context.Context, _, name string, _ uint64) error {
	s.change(name)
	return nil
}

// one is the entropy of tests.
type one struct{ n uint64 }

func (o *one) Uint64() uint64 { o.n++; return o.n }

func TestSilences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		documents := &shelf{changed: make(chan struct{})}
		s := notify.NewSilences(documents, clock{time.Now()}, &environment{}, &one{})
		disk, other := map[string]string{"alertname": "DiskFull", "host": "a"}, map[string]string{"alertname": "Hot"}
		now := time.Now().UTC()
		first := silence.Silence{
			Matchers: []silence.Matcher{
				{Name: "alertname", Value: "Disk.*", IsRegex: true}, {Name: "host", Value: "b", Negated: true},
			},
			StartsAt: now.Add(-time.Hour), EndsAt: now.Add(time.Hour), CreatedBy: "ops", Comment: "new disks",
		}
		set := func(one silence.Silence) string {
			t.Helper()
			id, err := s.SetSilence(t.Context(), one)
			if err != nil {
				t.Fatal(err)
			}
			return id
		}
		id := set(first)
		if id != "00000000-0000-4001-8000-000000000002" {
			t.Errorf("the id %s is no UUID", id)
		}
		if !s.Mute(disk) || s.Mute(other) || s.Mute(map[string]string{"alertname": "DiskFull", "host": "b"}) {
			t.Error("it selects other alerts")
		}
		const stored = `{"ID":"00000000-0000-4001-8000-000000000002","Matchers":[{"Name":"alertname","Value":"Disk.*","Pattern":true,"Unlike":false},{"Name":"host","Value":"b","Pattern":false,"Unlike":true}],` +
			`"Starts":"2000-01-01T00:00:00Z","Ends":"2000-01-01T01:00:00Z","Updated":"2000-01-01T00:00:00Z","CreatedBy":"ops","Comment":"new disks"}`
		if got := string(documents.list[0].Content); got != stored {
			t.Errorf("it is stored as\n%s, want\n%s", got, stored)
		}
		kept, err := s.Silence(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		kept.EndsAt = now.Add(2 * time.Hour)
		if again := set(kept); again != id {
			t.Errorf("a longer one has the id %s, want %s", again, id)
		}
		time.Sleep(90 * time.Minute)
		if !s.Mute(disk) {
			t.Error("it was not made longer")
		}
		kept.Matchers = []silence.Matcher{{Name: "alertname", Value: "Hot"}}
		next := set(kept)
		if next == id || s.Mute(disk) || !s.Mute(other) {
			t.Error("another selection must be another silence, and end the one before")
		}
		if err := s.EndSilence(t.Context(), next); err != nil || s.Mute(other) {
			t.Errorf("it did not end: %v", err)
		}
		if err := s.EndSilence(t.Context(), next); err != nil {
			t.Errorf("expiring it twice: %v, want success as in Alertmanager", err)
		}
		time.Sleep(6 * 24 * time.Hour)
		first.StartsAt, first.EndsAt = time.Now(), time.Now().Add(time.Hour)
		set(first)
		if all, err := s.Silences(t.Context()); err != nil || len(all) != 1 {
			t.Errorf("%d silences, %v; want those that ended long ago to be gone", len(all), err)
		}
	})
}

func TestWrongSilences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := notify.NewSilences(&shelf{changed: make(chan struct{})},
			clock{time.Now()}, &environment{}, &one{})
		good := []silence.Matcher{{Name: "a", Value: "b"}}
		for what, wrong := range map[string]silence.Silence{
			"no matcher": {EndsAt: time.Now().Add(time.Hour)},
			"all alerts": {EndsAt: time.Now().Add(time.Hour), Matchers: []silence.Matcher{
				{Name: "a", Value: ".*", IsRegex: true},
			}},
			"a wrong pattern": {
				EndsAt: time.Now().Add(time.Hour), Matchers: []silence.Matcher{{Name: "a", Value: "(", IsRegex: true}},
			},
			"over": {EndsAt: time.Now().Add(-time.Hour), Matchers: good},
			"ends before start": {
				StartsAt: time.Now().Add(2 * time.Hour), EndsAt: time.Now().Add(time.Hour), Matchers: good,
			},
		} {
			if _, err := s.SetSilence(t.Context(), wrong); fault.KindOf(err) != fault.Invalid {
				t.Errorf("%s: %v", what, err)
			}
		}
		if _, err := s.SetSilence(t.Context(), silence.Silence{
			ID: "x", EndsAt: time.Now().Add(time.Hour), Matchers: good,
		}); fault.KindOf(err) != fault.NotFound {
			t.Errorf("an unknown one is changed: %v", err)
		}
	})
}

func TestLongSilences(t *testing.T) {
	long := silence.Silence{EndsAt: time.Now().Add(time.Hour), Matchers: []silence.Matcher{
		{Name: "host", Value: strings.Repeat("a.lan|b.lan|c.lan|", 1000) + "d.lan", IsRegex: true},
	}}
	s := notify.NewSilences(&shelf{changed: make(chan struct{})}, clock{time.Now()}, &environment{}, &one{})
	_, err := s.SetSilence(t.Context(), long)
	if muted := s.Mute(map[string]string{"host": "d.lan"}); err != nil || !muted {
		t.Errorf("%v, muted: %v", err, muted)
	}
}

func TestClockJumpDeletesNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var times environment
		times.trusted.Store(time.Now().UnixMicro())
		documents := &shelf{changed: make(chan struct{})}
		s := notify.NewSilences(documents, clock{time.Now()}, &times, &one{})
		for range 2 {
			_, err := s.SetSilence(t.Context(), silence.Silence{
				Matchers: []silence.Matcher{{Name: "alertname", Value: "Hot"}},
				EndsAt:   time.Now().Add(time.Hour), CreatedBy: "ops", Comment: "new fans",
			})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(365 * 24 * time.Hour) // virtual; the retention time does not follow
		}
		if got := len(documents.list); got != 2 {
			t.Errorf("%d silences, want 2", got)
		}
	})
}
