package health_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/application/health"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

type quarantined []outbound.Quarantined

func (q quarantined) List() []outbound.Quarantined { return q }

func TestQuarantineChecks(t *testing.T) {
	data := slices.Repeat(quarantined{{Kind: outbound.QuarantinedReplica, Path: "a", Bytes: 2 << 20}}, 6)
	data = append(data, outbound.Quarantined{Kind: outbound.QuarantinedUnique, Path: "b", Bytes: 100})
	want := map[string]string{
		"quarantine":      "12MiB of data is set aside in DATA_DIR (a, a, a, a, and 2 more)",
		"quarantine_kept": "1MiB of data is set aside in DATA_DIR (b)",
	}
	for _, c := range health.QuarantineChecks(data) {
		if got, _, _ := strings.Cut(c.Find(), ":"); got != want[c.Code] {
			t.Errorf("%s finds %q, want %q", c.Code, got, want[c.Code])
		}
	}
}
