package notify

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/rule"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

const (
	// LedgerName is the metric that has a series for each alert of which notices were sent: see notice.Progress.
	LedgerName = metric.NotificationLedgerName
	fileTag    = "__file__"
	groupTag   = "__group__"
	alertTag   = "__alert__"
	// identityBytesMax bounds the labels of an alert in a tag. Those of longer ones are hashed, so another node cannot send the end
	// of such an alert if its rule is gone.
	identityBytesMax = 3 << 10
	// ledgerMax is how long reading or writing may take.
	ledgerMax = 10 * time.Second
)

// entry is what the ledger says about an alert.
type entry struct {
	notification.Progress
	at metric.Timestamp // 0: it says nothing
}

// open reports whether something is left to be sent.
func (e entry) open() bool { return e.Phase == notification.Owed || e.Phase == notification.Said }

// Ledger stores how far the notices of each alert have come.
type Ledger struct {
	Recorder inbound.Recorder
	Queries  inbound.Queries
	Clock    outbound.Clock
}

// identify returns labels as one text.
func identify(labels map[string]string) string {
	text, err := json.Marshal(labels)
	if err != nil || len(text) > identityBytesMax {
		sum := sha256.Sum256(text)
		return hex.EncodeToString(sum[:])
	}
	return string(text)
}

// labelsOf returns the labels that identify made a text of, or nil if they were hashed.
func labelsOf(id string) (labels map[string]string) {
	if json.Unmarshal([]byte(id), &labels) != nil {
		return nil
	}
	return labels
}

// subject is an alert of a group, or a group, or everything.
type subject struct {
	group rule.Key
	alert string
}

// tags returns the tags of the series about s.
func (s subject) tags() (tags []metric.Tag) {
	for _, tag := range []metric.Tag{{Key: fileTag, Value: s.group.File}, {Key: groupTag, Value: s.group.Name}, {Key: alertTag, Value: s.alert}} {
		if tag.Value != "" {
			tags = append(tags, tag)
		}
	}
	return tags
}

// read returns the entries about a subject.
func (l *Ledger) read(ctx context.Context, about subject) (map[subject]entry, error) {
	ctx, cancel := context.WithTimeout(ctx, ledgerMax)
	defer cancel()
	name, err := metric.New(LedgerName)
	if err != nil {
		return nil, err
	}
	of, err := metric.NewMatchers(about.tags())
	if err != nil {
		return nil, err
	}
	query, err := rawdata.NewQuery(rawdata.Selector{Metric: name, Matchers: of, Newest: true})
	if err != nil {
		return nil, err
	}
	result, release, err := l.Queries.Samples(ctx, inbound.SamplesRequest{Query: query})
	if fault.KindOf(err) == fault.NotFound {
		return map[subject]entry{}, nil
	}
	if err != nil {
		return nil, err
	}
	defer release()
	entries := map[subject]entry{}
	for _, series := range result[0] {
		tags := series.Series.Tags()
		var s subject
		s.group.File, _ = tags.Get(fileTag)
		s.group.Name, _ = tags.Get(groupTag)
		s.alert, _ = tags.Get(alertTag)
		last := series.Columns[len(series.Columns)-1]
		i := last.Len() - 1
		entries[s] = entry{notification.ProgressOf(last.Values()[i]), metric.Timestamp(last.At(i))}
	}
	return entries, nil
}

// write stores the progress of an alert, of which last is the newest entry. It also returns the new entry if it was not stored.
func (l *Ledger) write(ctx context.Context, about subject, p notification.Progress, last entry) (entry, error) {
	ctx, cancel := context.WithTimeout(ctx, ledgerMax)
	defer cancel()
	unsaved := entry{p, last.at}
	name, err := metric.New(LedgerName)
	if err != nil {
		return unsaved, err
	}
	tags, err := metric.NewTags(about.tags())
	if err != nil {
		return unsaved, err
	}
	series, err := metric.NewSeries(name, tags)
	if err != nil {
		return unsaved, err
	}
	at := max(metric.Timestamp(l.Clock.Now().UnixMicro()), last.at+1) // also if a clock was set back
	o, err := metric.NewObservationAt(series, at, p.Number())
	if err != nil {
		return unsaved, err
	}
	_, err = l.Recorder.Record(ctx, inbound.RecordRequest{
		Observations: []metric.Observation{o}, Replace: true, UseReserve: true,
	})
	if err != nil {
		return unsaved, err
	}
	return entry{p, at}, nil
}
