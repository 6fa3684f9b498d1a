package data

import (
	"cmp"
	"io"
	"net/http"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/format/native"
	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/writing"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// postImport merges one batch of an import with the stored samples.
func (a *API) postImport(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, "timeout", "dry_run", "mode", "copies", "points")
	if err != nil {
		return err
	}
	name, _ := p.Get("mode")
	mode := slices.Index(native.ModeNames, name)
	if mode <= 0 {
		return fault.Field("mode", "is missing or unknown", "union, replace, append, restore or history")
	}
	if merge.Mode(mode) == merge.History {
		return a.postHistory(x, r, p)
	}
	result, err := a.importBody(x, r, p, merge.Mode(mode))
	if err != nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, result)
}

// postSamples is postImport with mode=restore, for which a rejected sample is an error.
func (a *API) postSamples(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, "timeout", "dry_run")
	if err != nil {
		return err
	}
	result, err := a.importBody(x, r, p, merge.Restore)
	if err != nil || result.rejection != nil {
		return cmp.Or(err, result.rejection)
	}
	return x.SendValue(r, http.StatusOK, result)
}

func (a *API) importBody(x *response.Exchange, r *http.Request, p params.Params, mode merge.Mode) (imported, error) {
	timeout, errTimeout := p.Timeout()
	dryRun, errDryRun := p.Bool("dry_run")
	copies, errCopies := p.PositiveInt("copies", metric.BatchSamplesMax)
	points, errPoints := p.Bool("points")
	batch, err := newImportBatch(x, r, mode)
	if err := cmp.Or(err, errTimeout, errDryRun, errCopies, errPoints); err != nil {
		return imported{}, err
	}
	if mode == merge.Replace && !points { // Points of line protocol overwrite each other, and correct nothing.
		batch.Rule = write.Correct
	}
	release, err := a.ports.Writer.Decode(x, r, batch.Idempotency, "", func(body io.Reader) error {
		return native.EachInRequest(body, copies, batch.add)
	})
	if err != nil {
		return imported{}, err
	}
	defer release()
	reply, err := a.ports.Writer.Import(x, r, inbound.ImportRequest{RecordRequest: batch.RecordRequest, DryRun: dryRun},
		writing.Options{Timeout: timeout, ExtraTime: a.config.QueryTimeout})
	if err != nil {
		return imported{}, err
	}
	return batch.resultOf(reply), nil
}

// imported is the response to an import.
type imported struct {
	Stored int `json:"stored"` // by this request
	mergeCounts
	Differing int               `json:"differing,omitempty"` // added beside other values
	Oldest    string            `json:"oldest,omitempty"`    // of the stored samples
	Conflict  string            `json:"conflict,omitempty"`  // the first
	Rejection map[string]string `json:"rejection,omitempty"` // the first

	rejection error
}

func importedOf(reply inbound.ImportReply) imported {
	result := imported{mergeCounts: countsOf(reply), Differing: reply.Differing, rejection: reply.Rejection}
	if reply.Rejection != nil {
		e := fault.From(reply.Rejection)
		result.Rejection = map[string]string{"code": e.Code(), "message": e.Message()}
	}
	result.Stored = result.Added + result.Replaced
	return result
}

func (b *importBatch) resultOf(reply inbound.ImportReply) imported {
	result := importedOf(reply)
	oldest := metric.TimestampMax
	for i, fate := range reply.Fates {
		switch at := b.Observations[i].At(reply.Received).Timestamp(); {
		case fate == merge.Added || fate == merge.Replaced:
			oldest = min(oldest, at)
		case fate == merge.Conflict && result.Conflict == "":
			result.Conflict = b.Observations[i].Series().Key() + " at " + at.String()
			if b.Identities != nil && !b.Identities[i].ID.IsZero() {
				result.Conflict += " with the ID " + b.Identities[i].ID.String()
			}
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

func newImportBatch(x *response.Exchange, r *http.Request, mode merge.Mode) (b *importBatch, err error) {
	b = &importBatch{keys: map[string]bool{}}
	b.Rule = write.Merge(mode)
	if mode == merge.Restore { // Payloads are stored without the validation that their protocols apply.
		err = x.Caller.Require(access.Admin)
	}
	if mode == merge.Append { // The others are idempotent.
		b.Idempotency, err = admission.Idempotency(x, r.Header)
	}
	if b.Idempotency == nil {
		b.Rejections = &inbound.Rejections{}
	}
	return b, err
}

func (b *importBatch) add(series metric.Series, rows []merge.Row) error {
	if b.keys[series.Key()] || len(b.Observations)+len(rows) > metric.BatchSamplesMax ||
		(b.Rule.Mode() == merge.Restore && len(b.keys) > 0 && series.Name() != b.name) {
		return fault.Newf(fault.Invalid, "invalid_batch", "a request takes up to %d values in one record for each "+
			"series, and restores one metric; raftmetrics import sends any native export", metric.BatchSamplesMax)
	}
	b.name = series.Name()
	b.keys[series.Key()] = true
	for _, row := range rows {
		o, err := b.observationOf(series, row)
		if err != nil {
			return err
		}
		if b.Identities == nil && row.Identity != (merge.Identity{}) {
			b.Identities = make([]merge.Identity, len(b.Observations))
		}
		if b.Identities != nil {
			b.Identities = append(b.Identities, row.Identity)
		}
		b.Observations = append(b.Observations, o)
	}
	return nil
}

func (b *importBatch) observationOf(series metric.Series, row merge.Row) (metric.Observation, error) {
	switch {
	case b.Rule.Mode() == merge.Restore:
		return metric.NewRawObservationAt(series, row.At, row.Value)
	case row.At == merge.Untimed:
		return metric.NewObservation(series, row.Value)
	}
	return metric.NewObservationAt(series, row.At, row.Value)
}
