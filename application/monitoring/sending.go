package monitoring

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/target"
)

// sendingShownMax bounds the failures of sending that one problem names.
const sendingShownMax = 3

// SendingBehind finds the destinations of remote_write that lag on any live node.
func (i *Inspector) SendingBehind() string { return i.describeSending(target.PartSendingLag) }

// SendingLoses finds the destinations of remote_write for which any live node has recently lost samples.
func (i *Inspector) SendingLoses() string { return i.describeSending(target.PartSendingLoss) }

func (i *Inspector) describeSending(part target.Part) string {
	var reports []target.NodeFailures
	lost := map[string]target.Loss{} // by destination
	for _, r := range i.Owners.View().Live {
		report := target.NodeFailures{Node: r.Node.String()}
		for _, f := range r.Failures {
			if f.Part == part {
				lost[f.Name] = lost[f.Name].Plus(f.Lost)
				f.Lost = target.Loss{} // so that equal reasons merge
				report.Failures = append(report.Failures, f)
			}
		}
		reports = append(reports, report)
	}
	var names, reasons []string
	for _, f := range target.MergeFailures(reports) {
		if !slices.Contains(names, f.Name) {
			names = append(names, f.Name)
			reasons = append(reasons, lost[f.Name].Describe(f.String()))
		}
	}
	if more := len(reasons) - sendingShownMax; more > 0 {
		reasons = append(reasons[:sendingShownMax], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(reasons, "; ")
}

// hasOwnProblem reports whether a failure is not one of the configuration.
func hasOwnProblem(f target.Failure) bool {
	return isStall(f) || f.Part == target.PartSendingLag || f.Part == target.PartSendingLoss
}
