package importer

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/relabel"
	"github.com/raftmetrics/raftmetrics/domain/guess"
	"github.com/raftmetrics/raftmetrics/domain/merge"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// Summary implements inbound.ImportInput.
func (f *fileRows) Summary() inbound.ImportSummary {
	r, o := f.report, f.options
	keys := map[string][]string{}
	for name, stored := range f.storedTags {
		keys[name] = stored.keys
	}
	return inbound.ImportSummary{
		Files:        f.paths,
		IsRereadable: !slices.ContainsFunc(f.paths, isPipe),
		IsDryRun:     o.dryRun,
		IsNew:        o.again,
		Syncs:        o.sync,
		Constants:    f.sources.Constant,
		NamesIDs:     o.file.ID != "",
		NamedTags:    o.tags,
		Roles:        f.roles,
		RolesDiffer:  f.rolesDiffer,
		Extensions:   f.extensions,
		Rows:         merge.Region{Footprint: r.Footprint, From: r.First, To: r.Last, Samples: r.Samples - r.Expired},
		StoredTags:   keys,
		Stored:       r.Stored(),
		Present:      r.Present,
		ClosedBefore: r.closed.Before,
	}
}

// Try implements inbound.ImportInput.
func (f *fileRows) Try(ctx context.Context, c guess.Choice, visit func(merge.InputRow)) error {
	options, err := f.options.file.Apply(c, func(name string) (*time.Location, error) {
		return cli.ParseZone("--time-zone", name)
	})
	if err != nil {
		return err
	}
	options.TagsOf = func(name string) ([]string, bool) {
		stored := f.storedTagsOf(ctx, name)
		return stored.keys, stored.exists
	}
	for _, options.Name = range f.paths {
		if isPipe(options.Name) && f.copies[options.Name] == nil {
			continue
		}
		in, err := openInput(f.session, options, f.copies, false)
		if err == nil && in.IsTable() {
			err = f.tryTable(ctx, in, visit)
		}
		if in != nil && in.File != nil {
			_ = in.Close() // only read
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return inFile(f.session, options.Name, err)
		}
	}
	return nil
}

// tryTable returns io.EOF after the last row.
func (f *fileRows) tryTable(ctx context.Context, in *input, visit func(merge.InputRow)) (err error) {
	if visit != nil {
		if in.relabeler, err = relabel.New(in.path, in.ConstantTags, f.options.normalizer); err != nil {
			return err
		}
	}
	if err := in.Restart(); err != nil {
		return err
	}
	for ctx.Err() == nil {
		one, err := in.Next()
		if err != nil {
			return err
		}
		if visit == nil {
			continue
		}
		r, err := f.rowOf(in, one)
		if err != nil {
			return err
		}
		visit(r)
	}
	return ctx.Err()
}
