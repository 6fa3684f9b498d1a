package admin

import (
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// The JSON forms of the archive's status and of its verification.
type (
	archiveJSON struct {
		Role             archive.Role    `json:"role"`
		URL              string          `json:"url,omitempty"`
		After            string          `json:"after,omitempty"`
		KeepLocal        string          `json:"keep_local,omitempty"`
		Generation       uint64          `json:"generation,omitempty"`
		StartsAt         string          `json:"starts_at,omitempty"`
		FirstDay         string          `json:"first_day,omitempty"`
		ClosedBefore     string          `json:"closed_before,omitempty"`
		WrittenBefore    string          `json:"written_before,omitempty"`
		DroppedBefore    string          `json:"dropped_before,omitempty"`
		Days             int             `json:"days"`
		DaysBehind       int             `json:"days_behind"`
		PendingDeletions int             `json:"pending_deletions"`
		Damaged          []archive.Day   `json:"damaged,omitempty"`
		Reopening        *archive.Day    `json:"reopening,omitempty"`
		DaysToTakeOver   int             `json:"days_to_take_over,omitempty"`
		Problem          archive.Trouble `json:"problem,omitzero"`
	}
	archiveVerificationJSON struct {
		Days    int              `json:"days"`
		Damaged []damagedDayJSON `json:"damaged"`
		Months  []string         `json:"discarded_months,omitempty"`
		Next    string           `json:"next,omitempty"`
	}
	damagedDayJSON struct {
		Day    archive.Day `json:"day"`
		Reason string      `json:"reason"`
	}
)

func archiveJSONOf(s inbound.ArchiveStatus) archiveJSON {
	if !s.Enabled() {
		return archiveJSON{Role: "none"}
	}
	date := func(d archive.Day) string {
		if d == archive.DayMin {
			return ""
		}
		return d.String()
	}
	j := archiveJSON{
		Role: s.Role, URL: s.URL, Generation: s.Generation,
		After: metric.FormatRetention(s.After), KeepLocal: metric.FormatRetention(s.KeepLocal),
		ClosedBefore: date(s.Closing), WrittenBefore: date(s.Written), DroppedBefore: date(s.Dropped),
		Days: len(s.Versions), DaysBehind: s.DaysBehind, PendingDeletions: len(s.Deletions),
		Damaged: s.Damaged, Problem: s.Trouble,
		Reopening: s.Reopening, DaysToTakeOver: len(s.Takeover.Versions),
	}
	if s.StartsAt != 0 {
		j.StartsAt = s.StartsAt.Time().Format(time.RFC3339)
	}
	if len(s.Versions) > 0 {
		j.FirstDay = s.Versions[0].Day.String()
	}
	return j
}

// getArchive reports how far the archive reaches.
func (a *API) getArchive(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return serveAdmin(x, r, a.ports.Archive.Status, archiveJSONOf)
}

// putArchive changes the settings that the body names.
func (a *API) putArchive(x *response.Exchange, r *http.Request, _ map[string]string) error {
	var j struct {
		URL       string `json:"url"`
		After     string `json:"after"`
		KeepLocal string `json:"keep_local"`
		Start     bool   `json:"start"`
	}
	err := a.readStrictJSON(x, r, &j,
		`any of url, after, keep_local and start; send {"url":"s3://bucket/prefix","after":"7d","keep_local":"30d"}`)
	if err != nil {
		return err
	}
	req := inbound.ArchiveRequest{URL: j.URL, Start: j.Start}
	if req.After, err = archiveAge("after", j.After); err != nil {
		return err
	}
	if req.KeepLocal, err = archiveAge("keep_local", j.KeepLocal); err != nil {
		return err
	}
	return a.setArchive(x, r, req)
}

// archiveAge returns 0 for an age that is not given.
func archiveAge(field, text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	return archive.ParseAge(field, text)
}

// deleteArchive removes an archive for which no day was closed.
func (a *API) deleteArchive(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return a.setArchive(x, r, inbound.ArchiveRequest{Off: true})
}

func (a *API) setArchive(x *response.Exchange, r *http.Request, req inbound.ArchiveRequest) error {
	ctx, cancel, err := adminContextWithDefault(x, r, TimeoutMax) // A move reads the whole copy.
	if err != nil {
		return err
	}
	defer cancel()
	status, err := a.ports.Archive.Set(ctx, req)
	if err != nil { // A URL that was rejected may contain a password, and is not audited.
		return err
	}
	j := archiveJSONOf(status)
	x.Changes("archive", j.URL+" after="+j.After+" keep_local="+j.KeepLocal)
	return x.SendValue(r, http.StatusOK, j)
}

// postArchiveVerify reads archived days back.
func (a *API) postArchiveVerify(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, "timeout", "from")
	if err != nil {
		return err
	}
	from, err := dayParam(p, "from", archive.DayMin)
	if err != nil {
		return err
	}
	ctx, cancel, err := adminContextFromParams(x, p, r, TimeoutMax)
	if err != nil {
		return err
	}
	defer cancel()
	v, err := a.ports.Archive.Verify(ctx, from)
	if err != nil {
		return err
	}
	j := archiveVerificationJSON{Days: v.Days, Damaged: []damagedDayJSON{}, Months: v.DiscardedMonths}
	for _, d := range v.Damaged {
		j.Damaged = append(j.Damaged, damagedDayJSON(d))
	}
	if v.More {
		j.Next = v.Next.String()
	}
	return x.SendValue(r, http.StatusOK, j)
}
