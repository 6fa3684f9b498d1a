package httpapi

import (
	"cmp"
	"net/http"

	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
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
	batch := importBatch{keys: map[string]bool{}}
	if err := native.Each(body, batch.add); err != nil {
		return admission.ReadFault(err)
	}
	ctx, cancel := admission.Bounded(r, timeout, s.config.QueryTimeout+admission.RecordTimeoutMax)
	defer cancel()
	batch.Merge, batch.Special, batch.Rejections = merge.Restore, true, &inbound.Rejections{}
	reply, err := s.ports.Importer.Import(ctx,
		inbound.ImportRequest{RecordRequest: batch.RecordRequest, DryRun: dryRun, MayRead: true})
	if err != nil || reply.Rejection != nil {
		return cmp.Or(err, reply.Rejection)
	}
	result := restoredOf(batch.Observations, reply)
	if !dryRun {
		s.config.Observer.SamplesRecorded(result.Stored)
	}
	return x.SendValue(r, http.StatusOK, result)
}

// restored is the response of postSamples.
type restored struct {
	Stored int `json:"stored"` // by this request
	mergeCounts
	Oldest   string `json:"oldest,omitempty"`   // of the stored samples
	Conflict string `json:"conflict,omitempty"` // the first
}

func restoredOf(all []metric.Observation, reply inbound.ImportReply) restored {
	result := restored{mergeCounts: countsOf(reply)}
	result.Stored = result.Added + result.Replaced
	oldest := metric.TimestampMax
	for i, fate := range reply.Fates {
		switch at := all[i].At(0).Timestamp(); {
		case fate == merge.Added || fate == merge.Replaced:
			oldest = min(oldest, at)
		case fate == merge.Conflict && result.Conflict == "":
			result.Conflict = all[i].Series().Key() + " at " + at.String()
		}
	}
	if result.Stored > 0 {
		result.Oldest = oldest.String()
	}
	return result
}

// importBatch has the records of one request.
type importBatch struct {
	inbound.RecordRequest

	name metric.Metric
	keys map[string]bool
}

func (b *importBatch) add(r rawdata.Run) error {
	if b.keys[r.Series.Key()] || len(b.Observations)+len(r.Times) > metric.BatchSamplesMax ||
		(len(b.keys) > 0 && r.Series.Name() != b.name) {
		return fault.Newf(fault.Invalid, "invalid_batch", "a request takes up to %d values of one metric, and one "+
			"record for each series; raftmetrics import sends any native export", metric.BatchSamplesMax)
	}
	b.name = r.Series.Name()
	b.keys[r.Series.Key()] = true
	for _, row := range merge.AppendRows(nil, 0, rawdata.ColumnOf(r.Times, r.Values)) {
		o, err := metric.NewRawObservationAt(r.Series, row.At, row.Value)
		if err != nil {
			return err
		}
		b.Observations = append(b.Observations, o)
		b.Identities = append(b.Identities, row.Identity)
	}
	return nil
}
