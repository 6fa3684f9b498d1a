package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/archive"
	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
)

// TestLostDayCanBeGivenUp removes a dropped day from the store, and follows the advice of the errors.
func TestLostDayCanBeGivenUp(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	get := func(status int, path, want string) {
		t.Helper()
		if body := do(t, s.client, status, http.MethodGet, path, "").Body; !strings.Contains(body, want) {
			t.Fatalf("%s: %s, want %s", path, body, want)
		}
	}
	othersWork := func() {
		t.Helper()
		const recent = "SELECT sum(value) FROM young WHERE time > now() - INTERVAL 3 HOUR"
		get(http.StatusOK, "/sql?q="+url.QueryEscape(recent), "4711")
		get(http.StatusOK, "/series?list=metrics", `"young"`)
		get(http.StatusOK, "/api/v1/label/__name__/values", `"m"`)
	}
	age := archive.Day(s.today.Start().Time().Day() + 15) // the middle of last month, which gets monthly files
	s.write(age+5, age-5)
	s.write(2, 0)
	do(t, s.client, http.StatusNoContent, http.MethodPost, "/write", "young value=4711")
	s.run(0, "archive set URL --after 3d --keep-local 7d", "")
	s.awaitDrop(7)
	day := s.today - age
	s.lose("store/day=" + day.String())

	const count, samples = "/aggregate?metric=m&agg=count", "/aggregate?metric=m&agg=count,first"
	get(http.StatusOK, count, `"count":288`) // from the monthly file
	get(http.StatusServiceUnavailable, samples, "raftmetrics archive forget")
	command := "archive forget " + day.String()
	s.check(fleet.Await(t.Context(), time.Minute, func(ctx context.Context) error {
		r, err := s.client.Do(ctx, http.MethodGet, "/health", "")
		if err == nil && !strings.Contains(r.Body, "raftmetrics "+command) {
			err = errors.New(r.Body)
		}
		return err
	}))
	othersWork()

	s.run(0, command, "")
	get(http.StatusOK, count, `"count":264`)
	from, to := day.Start(), (day+1).Start()-1
	do(t, s.client, http.StatusNoContent, http.MethodDelete, fmt.Sprintf("/metrics/m?from=%v&to=%v", from, to), "")
	all := url.Values{"match[]": {`{__name__=~".+"}`}, "start": {from.String()}, "end": {to.String()}}
	do(t, s.client, http.StatusNoContent, http.MethodPost, "/api/v1/admin/tsdb/delete_series?"+all.Encode(), "")
	get(http.StatusOK, count, `"count":264`)
	get(http.StatusOK, samples, `"count":264`)
	othersWork()
}
