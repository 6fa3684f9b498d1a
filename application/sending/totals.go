package sending

import (
	"maps"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// lossShownFor is how long rejected or dropped samples are a problem. Losses with shorter pauses add up.
	lossShownFor = 15 * time.Minute
	// lossReportedEvery limits how often the log and the other nodes hear of a further loss.
	lossReportedEvery = 10 * time.Second
)

// totals is what this node has done for a destination. The service's lock guards it. Its times are monotonic.
type totals struct {
	target.Destination
	configuredAt time.Duration // when the node last had the entry
	reportedAt   time.Duration // when Loss and Lost were set

	unreported      target.Loss
	unreportedCause string
}

// lose notes a loss, which reportLosses publishes.
func (t *totals) lose(loss target.Loss, cause string) {
	t.unreported = t.unreported.Plus(loss)
	t.unreportedCause = cause
}

// drop is lose for samples that were never sent.
func (t *totals) drop(loss target.Loss, reason string) {
	t.Dropped += loss.Samples
	t.lose(loss, "dropped: "+reason)
}

// totalsLocked returns the totals of a destination, which it creates if needed.
func (s *Service) totalsLocked(settings outbound.DestinationSettings) *totals {
	t := s.mu.totals[settings.ID]
	if t == nil {
		t = &totals{}
		s.mu.totals[settings.ID] = t
	}
	t.Name = settings.Name
	t.URL = settings.URL
	t.configuredAt = s.c.Clock.Monotonic()
	return t
}

// keepTotalsLocked leaves the service with totals for these destinations, and for removed ones that may still have a
// loss to show.
func (s *Service) keepTotalsLocked(destinations []outbound.Destination) {
	for _, d := range destinations {
		s.totalsLocked(d.Settings())
	}
	now := s.c.Clock.Monotonic()
	maps.DeleteFunc(s.mu.totals, func(_ uint64, t *totals) bool {
		return now-t.configuredAt > lossShownFor && t.Loss == "" && t.unreportedCause == ""
	})
}

// count records the final result of a request.
func (s *stream) count(request []outbox.Sample, r outbound.SendResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.totals
	t.Sent += uint64(r.Sent)
	if r.DropReason != "" {
		t.drop(lossAmong(request, r.Dropped), r.DropReason)
	}
	switch {
	case r.MayBeDuplicate:
		t.Repeated += uint64(r.Rejected)
	case r.Err != nil:
		t.Rejected += uint64(r.Rejected)
		t.lose(lossAmong(request, r.Rejected), "rejected: "+r.Err.Error())
	}
}

// lossAmong returns a loss with the time range of samples, which must not be empty.
func lossAmong(samples []outbox.Sample, count int) target.Loss {
	loss := target.Loss{Samples: uint64(count), From: samples[0].At, To: samples[0].At}
	for i := range samples {
		loss.From = min(loss.From, samples[i].At)
		loss.To = max(loss.To, samples[i].At)
	}
	return loss
}

// reportLosses logs the new losses of each destination whose last report is at least ageMin old, and adds them to its
// status. So the lines of the log add up to the total.
func (s *Service) reportLosses(ageMin time.Duration) {
	messages := map[string]string{}
	now := s.c.Clock.Monotonic()
	s.mu.Lock()
	for _, t := range s.mu.totals {
		if now-t.reportedAt > lossShownFor {
			t.Loss = ""
			t.Lost = target.Loss{}
		}
		if t.unreportedCause == "" || (t.Loss != "" && now-t.reportedAt < ageMin) {
			continue
		}
		messages[t.Name] = t.unreported.Describe(t.unreportedCause)
		t.Loss = t.unreportedCause
		t.Lost = t.Lost.Plus(t.unreported)
		t.reportedAt = now
		t.unreported = target.Loss{}
		t.unreportedCause = ""
	}
	s.mu.Unlock()
	for name, message := range messages {
		s.c.Observer.SamplesNotSent(name, message)
	}
}
