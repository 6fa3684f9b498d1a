package sending

import (
	"cmp"
	"fmt"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/target"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// behindAfter is the lag from which a destination is a problem.
	behindAfter = time.Minute
	// lossShownFor is how long rejected or dropped samples are a problem.
	lossShownFor = 15 * time.Minute
	// lossReportedEvery limits how often the log and the other nodes hear of a further loss.
	lossReportedEvery = 10 * time.Second

	droppedFormat = "%d samples were dropped: %s"
	overflowing   = "samples are dropped: the backlog has reached REMOTE_WRITE_BACKLOG_LIMIT, or the disk is full"
	levelTooLow   = "sending needs format level 7; once all nodes run this version, send POST /cluster/upgrade"
)

// progress is the status of a stream. It is zero while the stream waits for more samples.
type progress struct {
	backlog outbox.Range
	since   *time.Duration // the monotonic time at which its oldest sample was stored
	err     error
}

// totals is what this node has done for a destination.
type totals struct {
	target.Destination
	lostAt time.Duration // when Loss was set
}

// keepTotalsLocked leaves the service with totals for exactly these destinations.
func (s *Service) keepTotalsLocked(ids []uint64) {
	kept := make(map[uint64]*totals, len(ids))
	for _, id := range ids {
		kept[id] = cmp.Or(s.mu.totals[id], &totals{})
	}
	s.mu.totals = kept
}

func (s *stream) note(change func(*progress)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.progress)
}

// noteError records why the stream retries. It lags from then on, even if it cannot tell the age of its samples.
func (s *stream) noteError(err error) {
	now := s.c.Clock.Monotonic()
	s.note(func(p *progress) {
		p.err = err
		if err != nil && p.since == nil {
			p.since = &now
		}
	})
}

// countGap records a range that no node has. Unlike other losses, each one is logged.
func (s *stream) countGap(lost outbox.Range, reason string) {
	loss := fmt.Sprintf(droppedFormat, lost.Len(), reason)
	s.c.Observer.SamplesNotSent(s.settings.Name, loss)
	now := s.c.Clock.Monotonic()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.totals.Dropped += lost.Len()
	s.totals.Loss = loss
	s.totals.lostAt = now
}

// count records a final result.
func (s *stream) count(r outbound.SendResult) {
	loss := r.DropReason
	if r.Dropped > 0 {
		loss = fmt.Sprintf(droppedFormat, r.Dropped, r.DropReason)
	}
	if r.Err != nil && !r.MayBeDuplicate {
		loss = fmt.Sprintf("%d samples were rejected: %v", r.Rejected, r.Err)
	}
	now := s.c.Clock.Monotonic()
	s.mu.Lock()
	t := s.totals
	t.Sent += uint64(r.Sent)
	t.Dropped += uint64(r.Dropped)
	if r.MayBeDuplicate {
		t.Repeated += uint64(r.Rejected)
	} else {
		t.Rejected += uint64(r.Rejected)
	}
	isNews := loss != "" && (t.Loss == "" || now-t.lostAt >= lossReportedEvery)
	if isNews {
		t.Loss = loss
		t.lostAt = now
	}
	s.mu.Unlock()
	if isNews {
		s.c.Observer.SamplesNotSent(s.settings.Name, loss)
	}
}

// Status returns, without blocking, the status of the destinations in this node's configuration.
func (s *Service) Status() (all []target.Destination) {
	for _, d := range s.c.Destinations.Current() {
		all = append(all, s.statusOf(d))
	}
	return all
}

func (s *Service) statusOf(d outbound.Destination) (status target.Destination) {
	settings := d.Settings()
	now := s.c.Clock.Monotonic()
	streams := make([]progress, len(s.c.Shards))
	s.mu.Lock()
	if t := s.mu.totals[settings.ID]; t != nil {
		if now-t.lostAt > lossShownFor {
			t.Loss = ""
		}
		status = t.Destination
	}
	for i, id := range s.c.Shards {
		if running := s.mu.streams[streamKey{d, id}]; running != nil {
			streams[i] = running.progress
		}
	}
	hasOverflowed := s.mu.overflowedAt != nil && now-*s.mu.overflowedAt <= lossShownFor
	s.mu.Unlock()
	status.Name = settings.Name
	status.URL = settings.URL
	if !s.c.Cluster.Enabled(cluster.Outbox) {
		status.Error = levelTooLow
	}
	for i, p := range streams {
		if p.backlog.Len() > 0 {
			status.Pending += max(p.backlog.Until, s.c.Machine.Outbox(s.c.Shards[i]).State.End) - p.backlog.From
		}
		if p.since != nil {
			status.Lag = max(status.Lag, now-*p.since)
		}
		if p.err != nil && status.Error == "" {
			status.Error = target.ErrorText(p.err.Error())
		}
	}
	if hasOverflowed && status.Lag >= behindAfter { // A stream finds the range only once the receiver is back.
		status.Loss = cmp.Or(status.Loss, overflowing)
	}
	return status
}

// Failures implements outbound.FailureSource. The reasons have no figures that change all the time, since each change
// is sent to all nodes.
func (s *Service) Failures() (failures []target.Failure) {
	for _, d := range s.Status() {
		add := func(part target.Part, reason string) {
			failures = append(failures, target.NewFailure(part, d.Name, "remote_write %s: %s", d.Name, reason))
		}
		if d.Error == levelTooLow {
			add(target.PartRemoteWrite, d.Error)
		}
		if d.Lag >= behindAfter {
			cause := cmp.Or(d.Error, "the backlog is being sent")
			add(target.PartSendingLag, fmt.Sprintf("%d min behind: %s", d.Lag/time.Minute, cause))
		}
		if d.Loss != "" {
			add(target.PartSendingLoss, d.Loss)
		}
	}
	return failures
}
