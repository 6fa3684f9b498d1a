package stream

import (
	"bytes"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
)

// oldClaim is what release 03c388b puts before a claim, to send it in a frame of kind Propose: the head of a command of kind 8.
var oldClaim = []byte{4, 8, 0, 0, 0}

// OldClaim returns the frame in which nodes of release 03c388b understand a claim.
func OldClaim(claim []byte) (frame.Kind, []byte) {
	return frame.Propose, append(bytes.Clone(oldClaim), claim...)
}

// renew returns what a frame would be today.
func renew(kind frame.Kind, data []byte) (frame.Kind, []byte) {
	if claim, old := bytes.CutPrefix(data, oldClaim); old && kind == frame.Propose {
		return frame.Claim, claim
	}
	return kind, data
}
