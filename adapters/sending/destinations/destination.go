package destinations

import (
	"context"
	"errors"
	"fmt"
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

// Send implements outbound.Destination.
func (d *destination) Send(ctx context.Context, samples []outbox.Sample, attempt int) outbound.SendResult {
	if err := d.prepare(ctx); err != nil {
		return outbound.SendResult{Err: d.redact(err, nil), Retry: true}
	}
	r := newRequest(d.entry.ProtobufMessage)
	defer requests.Put(r)
	if err := d.encode(ctx, r, samples); err != nil {
		return outbound.SendResult{Err: err, Retry: true}
	}
	var result outbound.SendResult
	if r.samples > 0 {
		result = d.post(ctx, r.finish(), r.samples, attempt)
	}
	if result.Retry {
		return result
	}
	result.Dropped = r.dropped
	result.DropReason = r.dropReason
	if result.Err == nil && !d.isVersion2() && d.entry.MetadataConfig.Send {
		d.announce(ctx, r.families)
	}
	return result
}

// encode adds the samples that the destination gets to a request.
func (d *destination) encode(ctx context.Context, r *request, samples []outbox.Sample) (err error) {
	var exemplars exemplarsByKey
	if d.entry.SendExemplars {
		exemplars, err = d.set.readExemplars(ctx, samples)
		if errors.Is(err, rawdata.ErrTooMany) {
			r.dropReason = "exemplars were dropped, because there are too many to read"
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
			r.drop("protocol 1.0 has no native histograms with custom buckets")
		case ageLimit > 0 && s.At < oldest:
			r.drop("they are older than sample_age_limit")
		default:
			p.family = families[string(nameOf(s.Key))]
			p.exemplars = exemplars.of(s)
			r.add(&p)
		}
	}
	return r.err
}
