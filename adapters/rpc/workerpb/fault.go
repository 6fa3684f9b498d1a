package workerpb

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"math"
	"strconv"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// NewFault converts err to a message, without its causes.
func NewFault(err error) *Fault {
	f := outbound.FaultOf(err)
	message := &Fault{
		Kind: uint32(f.Kind()), Code: f.Code(), Message: f.Message(),
		RetryAfterMicros: f.RetryAfter().Microseconds(),
	}
	switch {
	case errors.Is(err, outbound.ErrAmbiguous): // checked first: it must never be reported as not proposed
		message.Outcome = Outcome_OUTCOME_AMBIGUOUS
	case errors.Is(err, outbound.ErrNotProposed):
		message.Outcome = Outcome_OUTCOME_NOT_PROPOSED
	}
	for _, d := range f.Details() {
		if text, err := json.Marshal(d.Value); err == nil { // values that JSON cannot encode are skipped
			message.Details = append(message.Details, &FaultDetail{Name: d.Name, Json: text})
		}
	}
	return message
}

// Restore returns the other node's error. errors.Is finds outbound.ErrNotProposed, outbound.ErrAmbiguous and
// context.DeadlineExceeded in it when the original was one of these.
func (x *Fault) Restore() *fault.Error {
	kind := fault.Internal
	if x.GetKind() <= uint32(fault.Canceled) {
		kind = fault.Kind(x.GetKind())
	}
	f := fault.New(kind, x.GetCode(), x.GetMessage())
	if micros := x.GetRetryAfterMicros(); micros > 0 {
		f = f.WithRetryAfter(time.Duration(micros) * time.Microsecond)
	}
	for _, d := range x.GetDetails() {
		f = f.WithDetail(d.GetName(), restoreDetail(d.GetJson()))
	}
	if f.Kind() == fault.Timeout && f.Code() == outbound.CodeTimeout {
		f = f.WithCause(context.DeadlineExceeded)
	}
	switch x.GetOutcome() {
	case Outcome_OUTCOME_NOT_PROPOSED:
		f = f.WithCause(outbound.ErrNotProposed)
	case Outcome_OUTCOME_AMBIGUOUS:
		f = f.WithCause(outbound.ErrAmbiguous)
	case Outcome_OUTCOME_UNSPECIFIED:
	}
	return f
}

// restoreDetail returns strings, booleans and integers as Go values, and anything else as raw JSON, which the client
// API passes through.
func restoreDetail(text []byte) any {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var v any
	if err := decoder.Decode(&v); err != nil {
		return ""
	}
	switch v := v.(type) {
	case string, bool:
		return v
	case json.Number:
		if n, err := strconv.ParseInt(v.String(), 10, 64); err == nil && n >= math.MinInt && n <= math.MaxInt {
			return int(n)
		}
	}
	return json.RawMessage(bytes.Clone(text))
}
