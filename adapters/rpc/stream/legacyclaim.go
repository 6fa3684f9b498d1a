package stream

import (
	"bytes"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
)

// legacyClaimPrefix is the header of a command of kind 8, which release 03c388b puts before a claim to send it in a
// Propose frame.
var legacyClaimPrefix = []byte{4, 8, 0, 0, 0}

// LegacyClaim encodes a claim in the form that nodes of release 03c388b understand.
func LegacyClaim(claim []byte) (frame.Kind, []byte) {
	return frame.Propose, append(bytes.Clone(legacyClaimPrefix), claim...)
}

// upgradeLegacyClaim converts a legacy claim to a Claim frame, and returns other frames unchanged.
func upgradeLegacyClaim(kind frame.Kind, data []byte) (frame.Kind, []byte) {
	if claim, old := bytes.CutPrefix(data, legacyClaimPrefix); old && kind == frame.Propose {
		return frame.Claim, claim
	}
	return kind, data
}
