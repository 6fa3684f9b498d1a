package commands

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestImportTakesTypesFromPrometheus(t *testing.T) {
	responses := map[string]string{
		"targets": `{"activeTargets":[{"labels":{"job":"app"}},{"labels":{"job":"bare"}},{"labels":{"job":"federate"}},
			{"labels":{"job":"gateway"}}]}`,
		"targets/metadatam":        `[{"target":{"job":"app"},"type":"histogram"}]`,
		"targets/metadatam_bucket": `[{"target":{"job":"federate"},"type":"unknown"}]`,
		"targets/metadatap":        `[{"target":{"job":"gateway"},"type":"histogram"}]`,
		"rules": `{"groups":[{"rules":[{"name":"r","query":"sum by (job, le) (m_bucket)"},
			{"name":"chain","query":"r or chain"},{"name":"fixed","query":"p_bucket","labels":{"le":"1"}}]}]}`,
	}
	f := func(name, job, wantBound string, wantWarning bool) {
		t.Helper()
		current := fmt.Sprintf(`{"result":[{"metric":{"__name__":%q,"job":%q}},
			{"metric":{"__name__":"m_bucket","job":"app"}},{"metric":{"__name__":"m_bucket","job":"far"}}]}`, name, job)
		prometheus := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			data := responses[strings.TrimPrefix(r.URL.Path, "/api/v1/")+r.FormValue("metric")]
			if strings.Contains(r.FormValue("query"), "{le") {
				data = current
			}
			_, _ = fmt.Fprintf(w, `{"status":"success","data":%s}`, cmp.Or(data, "null"))
		}))
		defer prometheus.Close()
		s := newStore()
		code, out := s.run(t, fmt.Sprintf("%s{job=%q,le=\"1\"} 1 1767323045\n", name, job),
			"--normalize-bounds", "--types-from", prometheus.URL)
		warned := strings.Contains(out, "without a known type for "+name)
		if code != 0 || !strings.Contains(s.text(), `le="`+wantBound+`"`) || warned != wantWarning {
			t.Errorf("exit code %d, stored %s, want %s, warning: %v\n%s", code, s.text(), wantBound, wantWarning, out)
		}
	}
	f("m_bucket", "app", "1.0", false)
	f("m_bucket", "bare", "1", false)
	f("m_bucket", "far", "1", false)
	f("p_bucket", "pushed", "1.0", false)
	f("written_bucket", "remote", "1.0", true)
	f("chain", "app", "1.0", false)
	f("chain", "far", "1", false)
	f("r", "all", "1.0", true)
	f("fixed", "app", "1", false)
	responses["status/config"] = `{"yaml":"target_label: __name__"}`
	f("renamed_bucket", "app", "1.0", true)
}

func TestImportWarnsOfBoundsWithoutTypes(t *testing.T) {
	_, out := newStore().run(t, `m{le="5"} 1 1767323045`+"\n", "--normalize-bounds")
	if !strings.Contains(out, "without a known type for m.") {
		t.Errorf("no warning:\n%s", out)
	}
}
