package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// indexBytesMax bounds an index of the archive, which is a few MiB at the archive's limits.
const indexBytesMax = 16 << 20

// catchUp returns the archive's state that fits shards with this boundary. The state in the directories may be older
// than their shards, which would leave the days that these have dropped since in neither.
func catchUp(
	ctx context.Context, stores outbound.ObjectStores, state archive.State, shards archive.Boundary,
) (archive.State, error) {
	dropped := max(state.Dropped, archive.DayOf(shards.Dropped))
	if dropped > state.Written {
		published, err := lastIndex(ctx, stores, state)
		if err != nil {
			return state, fmt.Errorf("the shards have dropped days that only the archive's index lists: %w", err)
		}
		published = published.Reconciled(shards)
		if dropped > published.Written {
			return state, fault.Newf(fault.Corrupt, "archive_behind",
				"the shards have dropped the days before %v, but the archive at %s lists only those before %v",
				dropped, state.URL, published.Written)
		}
		published.Settings, published.Role = state.Settings, archive.Reader
		state = published
	}
	state.Dropped, state.Closing = max(state.Dropped, dropped), max(state.Closing, archive.DayOf(shards.Closed))
	return state, nil
}

// lastIndex returns the last state that was published by the generation that state names, or by any if it names none.
func lastIndex(ctx context.Context, stores outbound.ObjectStores, state archive.State) (archive.State, error) {
	store, err := stores.Open(state.URL)
	if err != nil {
		return state, err
	}
	var names []string
	err = store.List(ctx, "index/", func(o outbound.ObjectInfo) error {
		names = append(names, o.Name)
		return nil
	})
	if err != nil {
		return state, err
	}
	slices.Sort(names)
	for _, name := range slices.Backward(names) {
		index, err := readIndex(ctx, store, name)
		if err != nil || state.Generation == 0 || index.Generation == state.Generation {
			return index.State, err
		}
	}
	return state, nil
}

func readIndex(ctx context.Context, store outbound.ObjectStore, name string) (archive.Index, error) {
	object, err := store.Open(ctx, name)
	if err != nil {
		return archive.Index{}, err
	}
	content, err := io.ReadAll(io.LimitReader(object, indexBytesMax))
	if err = errors.Join(err, object.Close()); err != nil {
		return archive.Index{}, err
	}
	return archive.DecodeIndex(content)
}
