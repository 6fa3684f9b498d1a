package data

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/writing"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// mergeCounts says what became of the samples of a request.
type mergeCounts struct {
	Added       int `json:"added"`
	Present     int `json:"present"`
	Replaced    int `json:"replaced"`
	Conflicts   int `json:"conflicts"`
	Rejected    int `json:"rejected,omitempty"`
	Unknown     int `json:"unknown,omitempty"`     // added, present or replaced
	Overwritten int `json:"overwritten,omitempty"` // stored samples that the replaced ones have removed
}

func countsOf(reply inbound.ImportReply) mergeCounts {
	n := reply.Samples
	return mergeCounts{
		Added: n[merge.Added], Present: n[merge.Present], Replaced: n[merge.Replaced], Conflicts: n[merge.Conflict],
		Rejected: n[merge.Rejected], Unknown: n[merge.Unknown], Overwritten: reply.Overwritten,
	}
}

// mergedBatch is the response to a batch with IDs or corrections.
type mergedBatch struct {
	Stored int `json:"stored"` // by this request or before
	mergeCounts
	Errors []eventError `json:"errors,omitempty"`
}

// eventError names a sample that is not stored.
type eventError struct {
	Index  int    `json:"index"`
	ID     string `json:"id,omitempty"`
	Reason string `json:"reason"`
}

var errEventConflict = fault.New(fault.Conflict, "event_conflict",
	"an event with this series, timestamp and id has another value; to correct it, add replace=true")

// mergeMetrics is PostMetrics for corrections and for samples with IDs.
func (a *API) mergeMetrics(
	x *response.Exchange, r *http.Request, req inbound.RecordRequest, options writing.Options, many bool,
) error {
	reply, err := a.ports.Writer.Import(x, r, inbound.ImportRequest{RecordRequest: req}, options)
	if err != nil {
		return err
	}
	batch := mergedBatch{mergeCounts: countsOf(reply)}
	batch.Stored = len(req.Observations) - batch.Conflicts - batch.Rejected
	rejection := fault.From(reply.Rejection)
	for i, fate := range reply.Fates {
		if fate != merge.Conflict && fate != merge.Rejected {
			continue
		}
		e := eventError{Index: i, Reason: errEventConflict.Code()}
		if fate == merge.Rejected {
			e.Reason = fault.From(reply.Reasons[i]).Code()
		}
		if req.Identities != nil {
			e.ID = req.Identities[i].ID.String()
		}
		batch.Errors = append(batch.Errors, e)
	}
	switch {
	case batch.Rejected > 0:
		message := fmt.Sprintf("%d of %d samples are stored, and errors lists the others: %s",
			batch.Stored, len(req.Observations), rejection.Message())
		return fault.Wrap(rejection, rejection.Kind(), rejection.Code(), message).
			WithDetail("stored", batch.Stored).WithDetail("not_stored", len(batch.Errors)).WithDetail("unknown", 0).
			WithDetail("errors", batch.Errors)
	case many:
		return x.SendValue(r, http.StatusCreated, batch)
	case batch.Conflicts > 0 && !req.Rule.IsCorrection(): // The retry of a correction may follow a later one.
		return errEventConflict
	}
	counts, err := json.Marshal(batch.mergeCounts)
	if err != nil {
		return err
	}
	sample := appendSample(nil, req.Observations[0].At(reply.Received))
	if req.Identities != nil {
		sample = withEventID(sample, req.Identities[0].ID)
	}
	x.SendJSON(r, http.StatusCreated, append(reopenObject(sample), counts[len("{"):]...))
	return nil
}
