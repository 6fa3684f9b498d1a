package destinations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	remoteapi "github.com/prometheus/client_golang/exp/api/remote"
	"github.com/prometheus/prometheus/config"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage/remote"

	"github.com/raftmetrics/raftmetrics/adapters/format/payload"
	"github.com/raftmetrics/raftmetrics/adapters/format/seriescache"
	"github.com/raftmetrics/raftmetrics/domain/outbox"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// destination implements outbound.Destination.
type destination struct {
	set      *Set
	entry    *config.RemoteWriteConfig
	external labels.Labels
	settings outbound.DestinationSettings
	isSelf   atomic.Bool

	// prepare sets these once.
	preparing     sync.Mutex
	client        *remote.Client
	externalPairs []label
	relabeled     *seriescache.Of[[]byte] // by series key; nil without write_relabel_configs

	announced announcements
}

// Settings implements outbound.Destination.
func (d *destination) Settings() outbound.DestinationSettings { return d.settings }

func (d *destination) isVersion2() bool {
	return d.entry.ProtobufMessage == remoteapi.WriteV2MessageType
}

// NewRequest implements outbound.Destination.
func (d *destination) NewRequest(samples []outbox.Sample) outbound.SendRequest {
	return &request{to: d, samples: samples}
}

// request implements outbound.SendRequest.
type request struct {
	to       *destination
	samples  []outbox.Sample
	attempts int

	// build sets these.
	body       []byte
	count      int // of the samples in body
	dropped    int
	dropReason string
	families   []*family // to announce
}

// Send implements outbound.SendRequest.
func (r *request) Send(ctx context.Context) (result outbound.SendResult) {
	if r.body == nil || r.to.entry.QueueConfig.SampleAgeLimit > 0 { // Samples age between attempts.
		if err := r.build(ctx); err != nil {
			return outbound.SendResult{Err: r.to.redact(err, nil), Retry: true}
		}
	}
	if r.count > 0 {
		result = r.to.post(ctx, r.body, r.count, r.attempts)
		r.attempts++
	}
	if result.Retry {
		return result
	}
	result.Dropped = r.dropped
	result.DropReason = r.dropReason
	r.to.announce(ctx, r.families) // also after a rejection, which is often partial
	return result
}

func (r *request) build(ctx context.Context) error {
	if err := r.to.prepare(ctx); err != nil {
		return err
	}
	e := newEncoder(r.to.entry.ProtobufMessage)
	defer encoders.Put(e)
	if err := r.to.encode(ctx, e, r.samples); err != nil {
		return err
	}
	r.body = e.finish()
	r.count = e.samples
	r.dropped = e.dropped
	r.dropReason = e.dropReason
	if !e.isVersion2 {
		r.families = slices.Collect(maps.Keys(e.families))
	}
	return nil
}

// encode adds the samples that the destination gets to a request.
func (d *destination) encode(ctx context.Context, e *encoder, samples []outbox.Sample) (err error) {
	var exemplars exemplarsByKey
	if d.entry.SendExemplars {
		exemplars, err = d.set.readExemplars(ctx, samples)
		if errors.Is(err, rawdata.ErrTooMany) {
			e.dropReason = "exemplars were dropped, because there are too many to read"
		} else if err != nil {
			return fmt.Errorf("read exemplars: %w", err)
		}
	}
	var families map[string]*family
	if d.isVersion2() || d.entry.MetadataConfig.Send {
		families = d.set.familiesOf(ctx, samples)
	}
	ageLimit := time.Duration(d.entry.QueueConfig.SampleAgeLimit)
	oldest := d.set.c.Clock.Now().Add(-ageLimit).UnixMilli()
	var p point
	for i := range samples {
		s := &samples[i]
		p = point{Sample: s, labels: d.labelsOf(p.labels, s.Key)}
		if len(s.Payload) > 0 {
			if h, is := payload.DecodeHistogram(s.Payload); is {
				h.Timestamp = s.At
				p.histogram = &h
			}
		}
		isHistogramIn1 := p.histogram != nil && !d.isVersion2()
		switch {
		case len(p.labels) == 0, isHistogramIn1 && !d.entry.SendNativeHistograms:
		case isHistogramIn1 && histogram.IsCustomBucketsSchema(p.histogram.Schema):
			e.drop("protocol 1.0 has no native histograms with custom buckets")
		case ageLimit > 0 && s.At < oldest:
			e.drop("they are older than sample_age_limit")
		default:
			p.family = families[string(nameOf(s.Key))]
			p.exemplars = exemplars.of(s)
			e.add(&p)
		}
	}
	return e.err
}
