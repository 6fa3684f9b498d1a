package inbound

import (
	"context"

	"github.com/raftmetrics/raftmetrics/domain/merge"
)

// ImportInput is all files of one import. Its methods are called once each, in this order.
type ImportInput interface {
	// Read visits the rows that may be in any order, and validates what it can of the others.
	Read(ctx context.Context, visit func(merge.InputRow) error) error
	// Stream visits the rows that are sent as they come: those of native exports, and those that a pipe appends.
	Stream(ctx context.Context, visit func(merge.InputRow) error) error
}

// Uploader is the client's side of an import: it turns an input of any size into requests for an Importer.
type Uploader interface {
	// Upload returns how many points of line protocol it has dropped for later ones. It sends nothing if Read fails,
	// or if the rows would evidently be lost or count twice, for which it returns Invalid.
	Upload(ctx context.Context, input ImportInput) (superseded int, _ error)
}
