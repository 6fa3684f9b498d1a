package parquet

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/query/rawdata"
	"github.com/raftmetrics/raftmetrics/domain/rangefunc"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// stepBlockSpan is the time in which the steps of a block lie. Blocks stay in place while a query's range moves on.
const stepBlockSpan = 16 * 24 * time.Hour

// stepBlock is the steps of a pushdown that are remembered together.
type stepBlock struct {
	steps rangefunc.Steps
	slice rangefunc.Slice
	past  stepsLookup
}

func (b stepBlock) isKnown() bool { return b.past.result != nil }

// ArchivePushdown implements outbound.ArchiveReader. It computes only the steps that it does not remember.
func (a *Archive) ArchivePushdown(ctx context.Context, view archive.View, q rangefunc.Query) (rangefunc.Result, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	blocks, err := a.lookUpSteps(view, q)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(blocks, stepBlock.isKnown) {
		return a.computeBlocks(ctx, view, q, blocks)
	}
	builder := rangefunc.NewBuilder(q)
	for len(blocks) > 0 {
		n := 1
		if blocks[0].isKnown() {
			err = builder.Join(blocks[0].slice, blocks[0].past.result)
		} else {
			for n < len(blocks) && !blocks[n].isKnown() {
				n++
			}
			err = a.joinComputed(ctx, builder, view, q, blocks[:n])
		}
		if err != nil {
			return nil, err
		}
		blocks = blocks[n:]
	}
	return builder.Result(), nil
}

// joinComputed adds consecutive blocks of q to its builder.
func (a *Archive) joinComputed(
	ctx context.Context, to *rangefunc.Builder, view archive.View, q rangefunc.Query, blocks []stepBlock,
) error {
	slice, err := q.SliceSteps(rangefunc.Steps{First: blocks[0].steps.First, Next: blocks[len(blocks)-1].steps.Next})
	if err != nil {
		return err
	}
	memory := outbound.NewMemoryScope(q.MemoryBudget())
	result, err := a.computeBlocks(ctx, view, slice.WithMemoryBudget(memory), blocks)
	memory.Release()
	if err != nil {
		return err
	}
	return to.Join(slice, result)
}

// computeBlocks computes q, which has exactly the steps of blocks, in one pass. It remembers those that were requested
// before, or are going to be again.
func (a *Archive) computeBlocks(
	ctx context.Context, view archive.View, q rangefunc.Query, blocks []stepBlock,
) (rangefunc.Result, error) {
	result, err := a.computeSteps(ctx, view, q)
	if err != nil {
		return nil, err
	}
	for _, b := range blocks {
		if !b.past.isRepeated() && !isKeptAtFirst(q) {
			continue
		}
		first := blocks[0].steps.First
		steps := rangefunc.Steps{First: b.steps.First - first, Next: b.steps.Next - first}
		if excerpt, bytes := result.Excerpt(steps, a.memo.stepsBytesMax()); excerpt != nil {
			a.memo.putSteps(b.past, excerpt, bytes)
		}
	}
	return result, nil
}

// isKeptAtFirst reports whether the result of q is remembered from its first request on. It is for counters by whole
// days, which stay in place while a dashboard's range moves, and are far smaller than their samples.
func isKeptAtFirst(q rangefunc.Query) bool {
	for i, s := range q.Samples().Selectors() {
		from := s.Range.From()
		isWholeBlock := q.Parts()[i].Aggregation == rangefunc.Middles && from == archive.DayOf(from).Start()
		if !q.UsesOutlines(i) || (q.Steps() == 1 && !isWholeBlock) {
			return false
		}
	}
	return true
}

// lookUpSteps divides the steps of q into blocks. Each is named by all that its result depends on, so none is ever
// invalidated.
func (a *Archive) lookUpSteps(view archive.View, q rangefunc.Query) (blocks []stepBlock, _ error) {
	if len(q.Parts()) == 0 {
		return nil, nil
	}
	var identities []byte
	for i := range q.Parts() {
		identity, _ := q.Identity(i)
		identities = fmt.Appendln(identities, identity)
	}
	blockOf := func(step int) int64 {
		return (q.Parts()[0].First + int64(step)*q.Step()) / stepBlockSpan.Milliseconds()
	}
	query := objectOf("", identities).Checksum
	var name []byte
	for steps := (rangefunc.Steps{}); steps.First < q.Steps(); steps.First = steps.Next {
		for steps.Next < q.Steps() && blockOf(steps.Next) == blockOf(steps.First) {
			steps.Next++
		}
		slice, err := q.SliceSteps(steps)
		if err != nil {
			return nil, err
		}
		name = append(name[:0], query...)
		for _, selector := range slice.Samples().Selectors() {
			name = appendContent(name, view, selector)
		}
		blocks = append(blocks, stepBlock{steps: steps, slice: slice, past: a.memo.getSteps(name)})
	}
	return blocks, nil
}

// appendContent appends a description of the samples that a view has of a selector's metric and range: the checksums of
// their days, and what is hidden of them.
func appendContent(name []byte, view archive.View, s rawdata.Selector) []byte {
	times := s.Range.Interval()
	hidden := maskOf(view.Hidden, s.Metric)
	name = fmt.Appendln(name, times, hidden.kept.Intersect(times))
	for _, v := range view.Versions {
		if times.Overlaps(spanOf(v.Day)) {
			name = append(name, v.Checksum...)
		}
	}
	for _, t := range hidden.tombstones {
		if times.Overlaps(t.Range.Interval()) { // The times are whole milliseconds, so they split no record.
			matchers := t.Matchers.List()
			t.Matchers = metric.Matchers{} // It has pointers.
			name = fmt.Appendf(name, "%#v %#v", t, matchers)
		}
	}
	return name
}
