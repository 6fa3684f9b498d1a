package delivery

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/calendar"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/workload"
)

const (
	// firstWindow is the newest part of a range, which is read first. Each earlier part is twice as long.
	firstWindow = time.Hour
	// scannedBytesMax bounds the records that one request decodes.
	scannedBytesMax = 32 << 20
)

// Scanner reads all versions of the records in the notification store.
type Scanner interface {
	// Scan calls visit with each value of a kind that was written within a range, until visit returns false.
	Scan(ctx context.Context, kind string, times calendar.TimeRange, visit func([]byte) bool) error
}

// HistoryReader reads what the History of each node has stored.
type HistoryReader struct{ Store Scanner }

// History implements inbound.Notifications.
func (r HistoryReader) History(ctx context.Context, req inbound.HistoryRequest) (inbound.HistoryReply, error) {
	s := &historyScan{req: req, failures: map[string]int{}}
	last := req.Range.To()
	for width := firstWindow.Microseconds(); last >= req.Range.From() && !s.reply.Truncated; width *= 2 {
		first := max(req.Range.From(), last-metric.Timestamp(width))
		outcomes, err := s.read(ctx, r.Store, calendar.Between(first, last))
		if err != nil {
			return inbound.HistoryReply{}, err
		}
		for _, o := range outcomes {
			s.add(o)
		}
		last = first - 1
	}
	return s.reply, nil
}

// historyScan is the state of one request, which reads from the newest outcome to the oldest.
type historyScan struct {
	req     inbound.HistoryRequest
	reply   inbound.HistoryReply
	scanned int
	// failures has the index in reply of each notification whose oldest entry so far is a failure.
	failures map[string]int
}

// read returns the wanted outcomes in a window, newest first.
func (s *historyScan) read(
	ctx context.Context, store Scanner, window calendar.TimeRange,
) (outcomes []notification.Attempt, _ error) {
	margin := metric.Timestamp(batchSpanMax.Microseconds())
	written := calendar.Between(max(0, window.From()-margin), window.To()+margin)
	var damage error
	err := store.Scan(ctx, historyKind, written, func(value []byte) bool {
		workload.Yield(len(value))
		var batch []notification.Attempt
		if damage = json.Unmarshal(value, &batch); damage != nil {
			return false
		}
		for _, o := range slices.Backward(batch) {
			if window.Contains(metric.Timestamp(o.Time.UnixMicro())) && (s.req.Alert == "" || o.HasAlert(s.req.Alert)) {
				outcomes = append(outcomes, o)
			}
		}
		s.scanned += len(value)
		s.reply.Truncated = s.scanned > scannedBytesMax
		return !s.reply.Truncated
	})
	if damage != nil {
		return nil, fmt.Errorf("read the history of notifications: %w", damage)
	}
	slices.SortStableFunc(outcomes, func(a, b notification.Attempt) int { return b.Time.Compare(a.Time) })
	return outcomes, err
}

// add appends an outcome, or counts it as an earlier attempt of a failure with the same cause.
func (s *historyScan) add(o notification.Attempt) {
	key := fmt.Sprintf("%q %q %#v", o.Receiver, o.Integration, o.Alerts)
	i, isFailing := s.failures[key]
	if isFailing && o.Result == notification.ResultFailed && isSameCause(o.Cause, s.reply.Entries[i].Cause) {
		s.reply.Entries[i].Attempts++
		s.reply.Entries[i].First = o.Time
		return
	}
	delete(s.failures, key)
	if len(s.reply.Entries) == s.req.Limit {
		s.reply.Truncated = true
		return
	}
	if o.Result == notification.ResultFailed {
		s.failures[key] = len(s.reply.Entries)
	}
	s.reply.Entries = append(s.reply.Entries, notification.HistoryEntry{Attempt: o, Attempts: 1, First: o.Time})
}

// localAddress matches the source in the text of a net.OpError, whose port differs with each connection.
var localAddress = regexp.MustCompile(`\S+:\d+->`)

func isSameCause(a, b string) bool {
	return a == b || localAddress.ReplaceAllString(a, "") == localAddress.ReplaceAllString(b, "")
}
