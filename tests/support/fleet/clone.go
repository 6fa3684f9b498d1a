package fleet

import (
	"context"
	"slices"
)

// Clone returns a stopped node with the NODE_ID and options of another, and its own address and directory. name is what
// the network calls it. It is not among Nodes, so the caller must kill it.
func (f *Fleet) Clone(ctx context.Context, original *Node, name string) (*Node, error) {
	clone, err := f.add(ctx, name, original.Role)
	if err != nil {
		return nil, err
	}
	f.Nodes = f.Others(clone)
	clone.Binary = original.Binary
	clone.Environment = append(slices.Clone(original.Environment), "NODE_ID="+original.Name)
	return clone, nil
}
