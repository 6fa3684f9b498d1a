package promconfig

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/config"
)

// TestOTLPSection reloads a file in which only that section changes.
func TestOTLPSection(t *testing.T) {
	t.Parallel()
	s, dir := open(t)
	f := func(section string, want config.OTLPConfig, wantError string) {
		t.Helper()
		if err := use(t, s, dir, "scrape_configs: [{job_name: j}]\n"+section); err != nil {
			t.Fatalf("%s: %v", section, err)
		}
		got := s.Current()
		if !reflect.DeepEqual(got.Config.OTLPConfig, want) || len(got.Config.ScrapeConfigs) != 1 ||
			(got.Err == nil) != (wantError == "") || !strings.Contains(fmt.Sprint(got.Err), wantError) {
			t.Errorf("%s: %+v, %v, want %+v, %s", section, got.Config.OTLPConfig, got.Err, want, wantError)
		}
	}
	promoting := config.DefaultOTLPConfig
	promoting.PromoteResourceAttributes = []string{"host.name"}
	f("otlp: {translation_strategy: Other}", config.DefaultOTLPConfig, "otlp, line 2")
	f("otlp: {promote_resource_attributes: [host.name], unheard_of: 1}", promoting, "")
	f("otlp: {ignore_resource_attributes: [a]}", promoting, "promote_all_resource_attributes")
	f("otlp: {translation_strategy: NoTranslation}\nglobal: {metric_name_validation_scheme: legacy}", promoting, "utf8")
	f("otlp: [a]", promoting, "otlp, line 2")
	f("otlp:", config.DefaultOTLPConfig, "")
	f("otlp: {translation_strategy: ''}", config.DefaultOTLPConfig, "")
	f("", config.DefaultOTLPConfig, "")
}
