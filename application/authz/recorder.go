package authz

import (
	"context"
	"strings"

	"github.com/raftmetrics/raftmetrics/application/ingest/intake"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

var _ inbound.Recorder = (*Recorder)(nil)

// shownMax bounds the number of series that an error names.
const shownMax = 10

// Recorder rejects samples of series that the caller may not write, and writes beyond the caller's rate limit.
type Recorder struct {
	next  inbound.Recorder
	named *inbound.Permission // see As
}

// NewRecorder returns a recorder that guards next.
func NewRecorder(next inbound.Recorder) *Recorder { return &Recorder{next: next} }

// As returns the recorder of an internal caller, which has the permission p whatever its context says.
func (r *Recorder) As(p inbound.Permission) *Recorder { return &Recorder{next: r.next, named: &p} }

// Record implements inbound.Recorder. In addition to the errors of next it returns Exhausted and Forbidden
// (series_not_allowed). After the latter nothing is stored, unless the request has Rejections.
func (r *Recorder) Record(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
	permission, err := permissionOf(ctx, r.named)
	if err != nil {
		return inbound.RecordReply{}, err
	}
	if permission.Admit != nil {
		if err := permission.Admit(len(req.Observations)); err != nil {
			return inbound.RecordReply{}, err
		}
	}
	var rejected []int
	switch {
	case !permission.Writes.IsAll(): // No pattern covers the cluster's state.
		rejected, err = checkPattern(permission.Writes, req.Observations)
	case permission.NoClusterState:
		rejected, err = checkClusterState(req.Observations)
	}
	switch {
	case err == nil:
		return r.next.Record(ctx, req)
	case req.Rejections != nil:
		req.Rejections.Note(err, rejected...)
		return intake.RecordOthers(ctx, r.next, req, rejected)
	}
	return inbound.RecordReply{}, err
}

// checkPattern returns the indexes of the observations that are not in part, and the error for them.
func checkPattern(part metric.Part, observations []metric.Observation) (rejected []int, rejection error) {
	var last metric.Series
	var shown []string
	has := false
	for i := range observations {
		if s := observations[i].Series(); s != last {
			last, has = s, part.Has(s)
			if !has && len(shown) < shownMax {
				shown = append(shown, s.Key())
			}
		}
		if !has {
			rejected = append(rejected, i)
		}
	}
	if len(rejected) == 0 {
		return nil, nil
	}
	return rejected, fault.Newf(fault.Forbidden, "series_not_allowed",
		"the token may not store %d of %d samples, whose series are not in its pattern: %s; "+
			"send them with another token, or other tags",
		len(rejected), len(observations), strings.Join(shown, ", ")).WithDetail("series", shown)
}

// checkClusterState returns the indexes of observations that would write the cluster's state, and the error for them.
func checkClusterState(observations []metric.Observation) (rejected []int, err error) {
	for i := range observations {
		if observations[i].Series().IsClusterState() {
			rejected = append(rejected, i)
		}
	}
	if len(rejected) == 0 {
		return nil, nil
	}
	return rejected, observations[rejected[0]].Series().Name().CheckWritable()
}
