package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/fleet"
	"github.com/raftmetrics/raftmetrics/tests/support/s3test"
)

// TestStoreOptionsLeaveSNSAlone pages through two receivers while the store's options are in the environment. One has
// the SDK's own address and credentials. The other is at the store's provider, and relies on the store's key.
func TestStoreOptionsLeaveSNSAlone(t *testing.T) {
	t.Parallel()
	var signatures sync.Map // by path
	sns := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signatures.Store(strings.Trim(r.URL.Path, "/"), r.Header.Get("Authorization"))
		w.Write([]byte("<PublishResponse><PublishResult><MessageId>1</MessageId></PublishResult></PublishResponse>"))
	}))
	t.Cleanup(sns.Close)
	folder := t.TempDir()
	file := func(name, content string) string {
		name = filepath.Join(folder, name)
		if err := os.WriteFile(name, []byte(strings.ReplaceAll(content, "SNS", sns.URL)), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	file("rules.yml", "groups: [{name: g, interval: 1s, rules: [{alert: DiskFull, expr: vector(1)}]}]")
	environment := []string{
		"SHARDS=1", "AWS_EC2_METADATA_DISABLED=true", "AWS_SHARED_CREDENTIALS_FILE=" + file("credentials", ""),
		"AWS_CONFIG_FILE=" + file("config",
			"[default]\nendpoint_url = SNS/default\naws_access_key_id = pager\naws_secret_access_key = secret\n"),
		"PROMETHEUS_CONFIG=" + file("prometheus.yml", "rule_files: [rules.yml]"),
		"ALERTMANAGER_CONFIG=" + file("alertmanager.yml", `
route: {receiver: pager, group_wait: 1s}
receivers:
- name: pager
  sns_configs: [{topic_arn: a}, {topic_arn: b, api_url: "SNS/provider"}]`),
	}
	for name, value := range s3test.Start(t).Env() {
		environment = append(environment, name+"="+value)
	}
	start(t, t.TempDir(), environment...)
	for receiver, key := range map[string]string{"default": "pager", "provider": s3test.AccessKeyID} {
		if err := fleet.Await(t.Context(), 2*time.Minute, func(context.Context) error {
			if got, _ := signatures.Load(receiver); !strings.Contains(fmt.Sprint(got), "Credential="+key+"/") {
				return fmt.Errorf("the page to %s is signed with %v, want the key %s", receiver, got, key)
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
}
