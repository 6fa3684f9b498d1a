package admin

import (
	"context"
	"net/http"
	"slices"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// The JSON form of an inbound.ArchiveOutcome.
type (
	archiveOutcomeJSON struct {
		archiveJSON
		Affected []affectedDayJSON `json:"affected,omitempty"`
		Warnings []string          `json:"warnings,omitempty"`
	}
	affectedDayJSON struct {
		Day            archive.Day       `json:"day"`
		Effect         inbound.DayEffect `json:"effect"`
		StoreSamples   *int64            `json:"store_samples,omitempty"`
		ClusterSamples *int64            `json:"cluster_samples,omitempty"`
	}
)

// postArchiveAdopt makes this cluster the archive's writer.
func (a *API) postArchiveAdopt(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return serveArchiveCommand(x, r, a.ports.Archive.Adopt, "keep")
}

// postArchiveForget gives up archived days.
func (a *API) postArchiveForget(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return serveArchiveCommand(x, r, a.ports.Archive.Forget, "from", "to")
}

// postArchiveDetach leaves the archive.
func (a *API) postArchiveDetach(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return serveArchiveCommand(x, r, a.ports.Archive.Detach)
}

// postArchiveReopen begins to open closed days.
func (a *API) postArchiveReopen(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return serveArchiveCommand(x, r, a.ports.Archive.Reopen, "from")
}

// serveArchiveCommand serves a command that takes the named parameters.
func serveArchiveCommand(
	x *response.Exchange, r *http.Request,
	run func(context.Context, inbound.ArchiveCommand) (inbound.ArchiveOutcome, error), names ...string,
) error {
	names = append(names, "dry_run", "timeout")
	p, err := params.Parse(r, names...)
	if err != nil {
		return err
	}
	if _, given := p.Get("from"); !given && slices.Contains(names, "from") {
		return fault.Field("from", "is missing", "a date such as 2026-12-01")
	}
	c, err := archiveCommandOf(p)
	if err != nil {
		return err
	}
	for _, name := range names {
		if value, given := p.Get(name); given {
			x.Changes(name, value)
		}
	}
	ctx, cancel, err := adminContextFromParams(x, p, r, TimeoutDefault)
	if err != nil {
		return err
	}
	defer cancel()
	outcome, err := run(ctx, c)
	if err != nil {
		return err
	}
	j := archiveOutcomeJSON{archiveJSON: archiveJSONOf(outcome.ArchiveStatus)}
	for _, day := range outcome.Affected {
		j.Affected = append(j.Affected, affectedDayJSON(day))
	}
	for _, url := range outcome.Evicted {
		j.Warnings = append(j.Warnings, "to make room, the cluster stops remembering deletions for the archive "+url+
			", which was detached earlier; deleted or expired samples can return if you attach it again")
	}
	return x.SendValue(r, http.StatusOK, j)
}

func archiveCommandOf(p params.Params) (c inbound.ArchiveCommand, err error) {
	if c.Days.First, err = dayParam(p, "from", archive.DayMin); err != nil {
		return c, err
	}
	if c.Days.Last, err = dayParam(p, "to", c.Days.First); err != nil {
		return c, err
	}
	if c.Days.Last < c.Days.First {
		return c, fault.Field("to", "is before from", "the last of the days")
	}
	keep, given := p.Get("keep")
	if c.Keep = inbound.ArchiveSide(keep); given && c.Keep != inbound.ClusterSide && c.Keep != inbound.StoreSide {
		return c, fault.Field("keep", "is "+fault.Quote(keep), "cluster or store")
	}
	c.DryRun, err = p.Bool("dry_run")
	return c, err
}

// dayParam returns the date in a parameter, or day if it is not given.
func dayParam(p params.Params, name string, day archive.Day) (archive.Day, error) {
	if text, given := p.Get(name); given && day.UnmarshalText([]byte(text)) != nil {
		return day, fault.Field(name, "is not a date", "one such as 2026-12-01")
	}
	return day, nil
}
