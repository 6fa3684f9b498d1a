package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/silence"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	silenceKind = "silence"
	// silenceKept is how long an expired silence can be seen, as with Alertmanager. Of many only the newest expiredMax are kept.
	silenceKept = 5 * 24 * time.Hour
	expiredMax  = 100
)

// Silences keeps the silences of the whole cluster. It is safe for concurrent use.
type Silences struct {
	documents outbound.Documents
	clock     outbound.Clock
	entropy   outbound.Entropy
	mu        struct {
		sync.Mutex
		changed <-chan struct{} // closed: rules are to be made again
		rules   []muting
	}
}

// muting is a silence that is ready for use.
type muting struct {
	silence.Silence
	selects func(map[string]string) bool
}

// NewSilences returns the silences among documents.
func NewSilences(documents outbound.Documents, clock outbound.Clock, entropy outbound.Entropy) *Silences {
	return &Silences{documents: documents, clock: clock, entropy: entropy}
}

// Mute reports, at once, whether an active silence selects an alert.
func (s *Silences) Mute(labels map[string]string) bool {
	now := s.clock.Now()
	return slices.ContainsFunc(s.current(), func(m muting) bool { return m.State(now) == silence.Active && m.selects(labels) })
}

// current returns all silences as this node knows them.
func (s *Silences) current() []muting {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.changed != nil {
		select {
		case <-s.mu.changed:
		default:
			return s.mu.rules
		}
	}
	changed := s.documents.Changed()
	list, err := s.list()
	if err != nil {
		return s.mu.rules
	}
	rules := make([]muting, 0, len(list))
	for _, one := range list {
		if selects, err := one.Compile(); err == nil {
			rules = append(rules, muting{one, selects})
		}
	}
	s.mu.changed, s.mu.rules = changed, rules
	return rules
}

func (s *Silences) list() ([]silence.Silence, error) {
	documents, err := s.documents.List(silenceKind)
	if err != nil {
		return nil, err
	}
	list := make([]silence.Silence, 0, len(documents))
	for _, d := range documents {
		var one silence.Silence
		if err := json.Unmarshal(d.Content, &one); err != nil {
			return nil, fmt.Errorf("read the silence %s: %w", d.Name, err)
		}
		list = append(list, one)
	}
	return list, nil
}

// Silences implements inbound.Notifications.
func (s *Silences) Silences(ctx context.Context) ([]silence.Silence, error) {
	if err := s.documents.Fence(ctx); err != nil {
		return nil, err
	}
	list, err := s.list()
	silence.Sort(list, s.clock.Now())
	return list, err
}

// Silence implements inbound.Notifications.
func (s *Silences) Silence(ctx context.Context, id string) (silence.Silence, error) {
	list, err := s.Silences(ctx)
	if err != nil {
		return silence.Silence{}, err
	}
	for _, one := range list {
		if one.ID == id {
			return one, nil
		}
	}
	return silence.Silence{}, fault.New(fault.NotFound, "silence_unknown", "there is no silence with this id")
}

// SetSilence implements inbound.Notifications.
func (s *Silences) SetSilence(ctx context.Context, next silence.Silence) (string, error) {
	now := s.clock.Now().UTC().Truncate(time.Millisecond)
	if !next.Ends.After(now) {
		return "", fault.Field("endsAt", "is in the past", "a time to come")
	}
	before, found := silence.Silence{}, false
	if next.ID != "" {
		var err error
		if before, err = s.Silence(ctx, next.ID); err != nil {
			return "", err
		}
		found = true
	}
	if next.Starts.Before(now) && !(found && next.Starts.Equal(before.Starts)) {
		next.Starts = now
	}
	next.Updated = now
	if err := next.Check(); err != nil {
		return "", err
	}
	if !found || !next.Continues(&before, now) {
		next.ID = s.newID()
	}
	if err := s.put(ctx, next); err != nil {
		return "", err
	}
	if found && next.ID != before.ID && before.State(now) != silence.Expired {
		if err := s.end(ctx, before, now); err != nil {
			return "", err
		}
	}
	s.tidy(ctx, now)
	return next.ID, nil
}

// EndSilence implements inbound.Notifications.
func (s *Silences) EndSilence(ctx context.Context, id string) error {
	one, err := s.Silence(ctx, id)
	if err != nil {
		return err
	}
	now := s.clock.Now().UTC().Truncate(time.Millisecond)
	if one.State(now) == silence.Expired {
		return fault.New(fault.Conflict, "silence_expired", "the silence has expired already")
	}
	return s.end(ctx, one, now)
}

func (s *Silences) end(ctx context.Context, one silence.Silence, now time.Time) error {
	if one.Starts.After(now) {
		one.Starts = now
	}
	one.Ends, one.Updated = now, now
	return s.put(ctx, one)
}

func (s *Silences) put(ctx context.Context, one silence.Silence) error {
	content, err := json.Marshal(one)
	if err != nil {
		return fmt.Errorf("write a silence: %w", err)
	}
	_, err = s.documents.Put(ctx, outbound.Document{Kind: silenceKind, Name: one.ID, Revision: outbound.AnyRevision, Content: content})
	return err
}

// tidy removes what expired long ago. What it cannot remove now, the next call does.
func (s *Silences) tidy(ctx context.Context, now time.Time) {
	list, err := s.list()
	if err != nil {
		return
	}
	list = slices.DeleteFunc(list, func(one silence.Silence) bool { return one.State(now) != silence.Expired })
	slices.SortFunc(list, func(a, b silence.Silence) int { return cmp.Or(b.Ends.Compare(a.Ends), cmp.Compare(a.ID, b.ID)) })
	for i, one := range list {
		if i >= expiredMax || now.Sub(one.Ends) > silenceKept {
			_ = s.documents.Delete(ctx, silenceKind, one.ID, outbound.AnyRevision)
		}
	}
}

// newID returns a random UUID, which clients of Alertmanager expect.
func (s *Silences) newID() string {
	high, low := s.entropy.Uint64(), s.entropy.Uint64()
	high, low = high&^0xf000|0x4000, low&^(3<<62)|2<<62
	return fmt.Sprintf("%08x-%04x-%04x-%04x-%012x", high>>32, high>>16&0xffff, high&0xffff, low>>48, low&0xffffffffffff)
}
