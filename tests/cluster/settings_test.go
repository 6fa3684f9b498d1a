package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// TestSettingsShowOnEveryNode reads what an import relies on, just after a change. The fourth node is outside the meta
// group, and learns of changes only by its reports.
func TestSettingsShowOnEveryNode(t *testing.T) {
	t.Parallel()
	f, store := form(t, 3), t.TempDir()
	for i, through := range f.Nodes {
		age := fmt.Sprintf(`"%dd"`, 100+i)
		for path, body := range map[string]string{
			"/cluster/retention": `{"default":` + age + `}`,
			"/cluster/archive":   fmt.Sprintf(`{"url":%q,"keep_local":%s}`, store, age),
		} {
			response, err := through.Client.Do(t.Context(), http.MethodPut, path, body)
			if err != nil || response.Status >= http.StatusMultipleChoices {
				t.Fatalf("PUT %s: %v, %v", path, response, err)
			}
			for _, n := range f.Nodes {
				response, err := n.Client.Do(t.Context(), http.MethodGet, path, "")
				if err != nil || !strings.Contains(response.Body, age) {
					t.Errorf("%s shows %s (%v), want %s", n.Name, response.Body, err, age)
				}
			}
		}
	}
}
