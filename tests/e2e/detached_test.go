package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

// TestUnrecordedDeletionWarns expects a warning for exactly those deletions whose samples return with the archive.
func TestUnrecordedDeletionWarns(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, name := range []string{"early", "late"} {
		s.run(0, "import - --metric "+name, "time,value,__id__\n"+s.hours("%d,1,a", 4, 3))
	}
	s.run(0, "archive set URL --after 1d --keep-local 2d", "")
	s.awaitDrop(2)
	s.run(0, "archive detach", "")
	remove := func(args string, wantWarning bool) {
		t.Helper()
		if out := s.run(0, "rm --yes "+args, ""); strings.Contains(out, "no room") != wantWarning {
			t.Errorf("rm %s prints %q, want a warning: %v", args, out, wantWarning)
		}
	}
	remove("early", false)
	if out := s.run(0, "rm --yes --tag a=b", ""); !strings.Contains(out, "name each metric") {
		t.Errorf("rm without a metric prints %q, want a warning", out)
	}
	s.fillDetached()
	remove("early", false)
	remove("late --id a --from DAY --to "+s.today.String(), true)
	remove("late", true)

	s.run(0, "archive set URL --after 1d --keep-local 2d", "")
	s.run(0, "archive adopt --keep store", "")
	s.run(0, "write early=1", "")
	s.run(0, "write late=1", "")
	if early, late := s.count("early"), s.count("late"); early != "1" || late != "25" {
		t.Errorf("early has %s samples and late has %s, want 1 and 25", early, late)
	}
	remove("late --to "+(s.today-1).String(), false)
	if late := s.count("late"); late != "1" {
		t.Errorf("the repetition leaves %s samples, want only today's", late)
	}
}

func TestDetachNamesTheArchiveThatItEvicts(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	archiveTo := func(store string) {
		s.run(0, "import - --again --metric m", "time,value\n"+s.hours("%d,1", 4, 3))
		s.run(0, "archive set "+s.path(store)+" --after 1d --keep-local 2d", "")
		s.awaitDrop(2)
	}
	detach := func(flags string, wantWarning bool) {
		t.Helper()
		out := s.run(0, "archive detach"+flags, "")
		if strings.Contains(out, "deletions for the archive "+s.path("store")) != wantWarning {
			t.Errorf("detach%s prints %q, want a warning: %v", flags, out, wantWarning)
		}
	}
	archiveTo("store")
	detach("", false)
	s.fillDetached()
	archiveTo("new")
	s.run(0, "archive reopen DAY", "")
	s.run(0, "rm m --yes --tag a="+strings.Repeat("b", 200), "")
	detach(" --dry-run", true)
	detach("", true)
}

// fillDetached uses up the room for the deletions of detached archives, with ever smaller ones.
func (s *site) fillDetached() {
	for n := range 60 {
		var values []string
		for i := range max(1, 1024>>(n/4)) {
			values = append(values, fmt.Sprintf("%0100d", i))
		}
		form := url.Values{"match[]": {fmt.Sprintf("f%d{a=~%q}", n, strings.Join(values, "|"))}}
		do(s.t, s.client, http.StatusNoContent, http.MethodPost, "/api/v1/admin/tsdb/delete_series", form.Encode(),
			"Content-Type", "application/x-www-form-urlencoded")
	}
	for n := range 3 {
		s.run(0, fmt.Sprintf("rm --yes g%d", n), "")
	}
}
