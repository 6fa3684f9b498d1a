package promconfig

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/config"
)

// TestCompatibilityTable checks that docs/prometheus.md lists every section of prometheus.yml, and as absent those that
// are ignored.
func TestCompatibilityTable(t *testing.T) {
	page, err := os.ReadFile("../../docs/prometheus.md")
	if err != nil {
		t.Fatal(err)
	}
	for field := range reflect.TypeFor[config.Config]().Fields() {
		section, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		if section == "" {
			continue
		}
		pattern := regexp.MustCompile("(?m)^\\|[^|]*`" + section + "`[^|]*\\| (Works|Differs|Absent) \\|")
		row := pattern.FindSubmatch(page)
		ignored := slices.Contains(ignoredSections, section) && section != "remote_write" // A feature enables it.
		if row == nil || ignored != (string(row[1]) == "Absent") {
			t.Errorf("%s has the row %q, and ignored=%v", section, row, ignored)
		}
	}
}
