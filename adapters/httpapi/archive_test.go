package httpapi

import (
	"cmp"
	"context"
	"testing"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestGoldenArchive(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	f := func(method, path, body string) {
		r := request(method, "/cluster/archive"+path, body)
		tr.add(r, body, rg.do(r))
	}
	f("GET", "", "")
	f("PUT", "", `{"url":"s3://bucket/prefix","after":"36h","keep_local":"2w","start":true}`)
	f("PUT", "", `{"after":"0"}`)
	f("PUT", "", `{"keep_local":"30m"}`)
	f("PUT", "", `{"keep":"30d"}`)
	f("DELETE", "", "")
	f("POST", "/adopt", "")
	f("POST", "/adopt?keep=both", "")
	f("POST", "/adopt?dry_run=true", "")
	f("POST", "/forget", "")
	f("POST", "/forget?from=2024-10-04&to=2024-10-03", "")
	f("POST", "/forget?from=2024-10-03&to=2024-10-04&dry_run=true", "")
	f("POST", "/detach", "")
	f("POST", "/reopen?from=2024-10-04", "")
	f("POST", "/verify", "")
	f("POST", "/verify?from=2024-10-05", "")
	f("POST", "/verify?from=today", "")
	golden(t, "archive.txt", tr.String())
}

// fixedArchive is an archive of one day, which is damaged.
type fixedArchive struct{}

const archivedDay archive.Day = 20_000

func (a fixedArchive) Status(ctx context.Context) (inbound.ArchiveStatus, error) {
	return a.Set(ctx, inbound.ArchiveRequest{})
}

func (a fixedArchive) Adopt(ctx context.Context, c inbound.ArchiveCommand) (o inbound.ArchiveOutcome, err error) {
	if c.DryRun {
		o.Affected = []inbound.AffectedDay{
			{Day: archivedDay, Effect: inbound.DayDiffers, StoreSamples: new(int64(7)), ClusterSamples: new(int64)},
		}
	}
	o.ArchiveStatus, err = a.Status(ctx)
	return o, err
}

func (a fixedArchive) Forget(ctx context.Context, c inbound.ArchiveCommand) (o inbound.ArchiveOutcome, err error) {
	o.Affected = []inbound.AffectedDay{{Day: c.Days.Last, Effect: inbound.DayLost}}
	o.ArchiveStatus, err = a.Status(ctx)
	return o, err
}

func (fixedArchive) Detach(context.Context, inbound.ArchiveCommand) (inbound.ArchiveOutcome, error) {
	return inbound.ArchiveOutcome{}, nil
}

func (a fixedArchive) Reopen(ctx context.Context, c inbound.ArchiveCommand) (o inbound.ArchiveOutcome, err error) {
	o.ArchiveStatus, err = a.Status(ctx)
	o.Reopening = &c.Days.First
	return o, err
}

func (fixedArchive) Set(_ context.Context, req inbound.ArchiveRequest) (s inbound.ArchiveStatus, _ error) {
	if req.Off {
		return s, nil
	}
	s.State = archive.State{
		Settings: archive.Settings{
			URL: cmp.Or(req.URL, "/archive"), After: cmp.Or(req.After, archive.AfterDefault),
			KeepLocal: cmp.Or(req.KeepLocal, archive.KeepLocalDefault),
		},
		Role: archive.Writer, Generation: 1, Closing: archivedDay + 2, Written: archivedDay + 1,
		Dropped:  archive.DayMin,
		Versions: []archive.Version{{Day: archivedDay}}, Damaged: []archive.Day{archivedDay},
	}
	return s, nil
}

func (fixedArchive) Verify(_ context.Context, from archive.Day) (inbound.ArchiveVerification, error) {
	if from > archivedDay {
		return inbound.ArchiveVerification{}, nil
	}
	return inbound.ArchiveVerification{
		Days: 1, Damaged: []inbound.DamagedDay{{Day: archivedDay, Reason: "an object is missing"}},
		More: true, Next: archivedDay + 1,
	}, nil
}
