package httpapi

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// postSamples stores the samples of a native export that are missing. It is for admins, since payloads are stored
// without the validation that their protocols apply.
func (s *Server) postSamples(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, "timeout", "dry_run")
	if err != nil {
		return err
	}
	timeout, err := p.Timeout()
	if err != nil {
		return err
	}
	dryRun, err := p.Bool("dry_run")
	if err != nil {
		return err
	}
	body, err := s.bodies.OpenBody(x, r, false, "")
	if err != nil {
		return err
	}
	defer body.Close()
	batch := importBatch{runs: map[string]rawdata.Run{}}
	if err := native.Each(body, batch.add); err != nil {
		return admission.ReadFault(err)
	}
	ctx, cancel := admission.Bounded(r, timeout, s.config.QueryTimeout+admission.RecordTimeoutMax)
	defer cancel()
	d, err := batch.compare(ctx, s.ports.Queries)
	if err != nil {
		return err
	}
	if len(d.Write) > 0 && !dryRun {
		if err := s.recordImported(ctx, d.Write); err != nil {
			return err
		}
		s.config.Observer.SamplesRecorded(d.Missing)
	}
	text, err := json.Marshal(importResult(d))
	if err == nil {
		x.SendJSON(r, http.StatusOK, text)
	}
	return err
}

// recordImported halves a write at a series limit, since later series can end earlier ones.
func (s *Server) recordImported(ctx context.Context, all []metric.Observation) error {
	req := inbound.RecordRequest{Observations: all, Replace: true, KeepTies: true, Special: true}
	_, err := s.ports.Recorder.Record(ctx, req)
	if err == nil || fault.From(err).Code() != "series_limit" {
		return err
	}
	var starts []int // of the series but the first
	for i := 1; i < len(all); i++ {
		if all[i].Series() != all[i-1].Series() {
			starts = append(starts, i)
		}
	}
	if len(starts) == 0 {
		return err
	}
	half := starts[len(starts)/2]
	if err := s.recordImported(ctx, all[:half]); err != nil {
		return err
	}
	return s.recordImported(ctx, all[half:])
}

func importResult(d rawdata.Difference) map[string]any {
	result := map[string]any{"stored": d.Missing, "present": d.Present, "conflicts": d.Conflicts}
	if d.Missing > 0 {
		oldest := metric.TimestampMax
		for _, o := range d.Write {
			oldest = min(oldest, o.At(0).Timestamp())
		}
		result["oldest"] = oldest.String()
	}
	if d.Conflicts > 0 {
		result["conflict"] = d.Conflict.Series().Key() + " at " + d.Conflict.Timestamp().String()
	}
	return result
}

// importBatch has the records of one request.
type importBatch struct {
	name  metric.Metric
	runs  map[string]rawdata.Run // by series key
	keys  []string               // in the order of the request
	total rawdata.Summary
}

func (b *importBatch) add(r rawdata.Run) error {
	b.total.Add(rawdata.Summary{Samples: len(r.Times), First: r.Times[0], Last: r.Times[len(r.Times)-1]})
	_, repeated := b.runs[r.Series.Key()]
	if repeated || b.total.Samples > metric.BatchSamplesMax || len(b.runs) > 0 && r.Series.Name() != b.name {
		return fault.Newf(fault.Invalid, "invalid_batch", "a request takes up to %d values of one metric, and one "+
			"record for each series; raftmetrics import sends any native export", metric.BatchSamplesMax)
	}
	b.name = r.Series.Name()
	b.keys = append(b.keys, r.Series.Key())
	b.runs[r.Series.Key()] = r
	return nil
}

// compare consumes the batch.
func (b *importBatch) compare(ctx context.Context, queries inbound.Queries) (d rawdata.Difference, err error) {
	if len(b.keys) == 0 {
		return d, nil
	}
	from := metric.Timestamp(b.total.First).MillisecondStart()
	times, err := aggregate.NewTimeRange(&from, new(metric.Timestamp(b.total.Last).MillisecondEnd()))
	if err != nil {
		return d, err
	}
	stored := queries.Scan(inbound.ScanRequest{Selector: rawdata.Selector{Metric: b.name, Keys: b.keys, Range: times}})
	err = inbound.Drain(ctx, stored, func(s *rawdata.Series) {
		imported, rest := b.runs[s.Series.Key()].Cut(metric.Timestamp(s.Summary().Last).MillisecondEnd() + 1)
		b.runs[s.Series.Key()] = rest
		d.Add(imported, s.Run())
	})
	for _, key := range b.keys {
		d.Add(b.runs[key], rawdata.Run{})
	}
	return d, err
}
