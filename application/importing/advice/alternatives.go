package advice

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// AdviseAlternatives implements inbound.ImportAdviser.
func (a adviser) AdviseAlternatives(
	ctx context.Context, input inbound.ImportInput, reply inbound.UploadReply,
) []guess.Remedy {
	s := a.situationOf(input)
	s.Rows.Samples -= reply.RepeatedInFile.Count + reply.RepeatedAcrossFiles.Count + reply.Common
	if !s.IsRereadable || s.IsNew || s.RolesDiffer { // No command could name the columns, and count each row once.
		return nil
	}
	remedies := guess.Remedies(s.Extensions.Metrics...)
	for _, c := range s.Extensions.Tags {
		if s.IsDryRun && s.Present == 0 {
			remedies = append(remedies, guess.Remedy{Choice: c})
		} else {
			remedies = append(remedies, s.planDeletion(ctx, &s.Rows).before(c))
		}
	}
	return s.keepingIdentity(remedies)
}
