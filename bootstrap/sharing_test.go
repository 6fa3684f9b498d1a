package bootstrap

import (
	"net/http"
	"strings"
	"testing"
)

// TestSharedDashboards follows a dashboard from its sharing to the end of that. TestRestrictedTokenSeesNothingElse has
// the routes that its panels use.
func TestSharedDashboards(t *testing.T) {
	tokens := write(t, `root admin token-of-root
acme read{customer="acme"} token-of-acme
acme read{customer="acme"} next-token-of-acme
other read{customer="other"} token-of-other
agent write{customer="acme"} token-of-agent
`)
	n := newNode(t, map[string]string{"TOKENS_FILE": tokens, "STORAGE": "memory", "SHARDS": "1"})
	f := func(token, request, body string, wantStatus int, want string) string {
		t.Helper()
		method, path, _ := strings.Cut(request, " ")
		status, got := doRequestWith(t, n, token, method, path, body)
		if status != wantStatus || !strings.Contains(got, want) {
			t.Errorf("%s %s with %s: %d %s, want %d %s", request, body, token, status, got, wantStatus, want)
		}
		return got
	}
	const root, acme, charts = "token-of-root", "token-of-acme", `"charts":[{"title":"Usage","questions":"metric=m"}]`
	const both = `"markers":"deploy","shared_with":["acme","agent"]`
	const list = `"variables":[{"name":"plan","kind":"list","values":["a"]}]`
	all := func(value string) string {
		return `"variables":[{"name":"c","kind":"label_values","label":"c","has_all":true,"all_value":"` + value + `"}]`
	}
	err := during(t, n, func() {
		const notShared = `"code":"document_unknown","message":"no dashboard of this name is shared with this token"`
		f(acme, "GET /dashboards/usage", "", unknown, notShared)
		f(root, "PUT /dashboards/usage", "{"+charts+"}", ok, "")
		f(acme, "GET /dashboards/usage", "", unknown, notShared)
		f(root, "PUT /dashboards/usage", "{"+charts+","+both+"}", ok, both)
		f(acme, "GET /dashboards/usage", "", ok, charts+`,"markers":"deploy"}`)
		f("next-token-of-acme", "GET /dashboards", "", ok, charts)
		f("token-of-other", "GET /dashboards", "", ok, `{"dashboards":[]}`)
		f("token-of-agent", "GET /dashboards/usage", "", rejected, "missing_scope")

		f(root, "PUT /dashboards/usage", "{"+charts+"}", ok, both)
		f(root, "PUT /dashboards/usage", "{"+charts+`,"variables":[]}`, ok, both)
		f(root, "PUT /dashboards/usage", "{"+charts+","+list+"}", http.StatusBadRequest, "list variable $plan")
		f(root, "PUT /dashboards/listed", "{"+charts+","+list+"}", ok, "")
		f(root, "PUT /dashboards/listed", "{"+charts+","+both+"}", http.StatusBadRequest, "list variable $plan")
		f(root, "PUT /dashboards/all", "{"+charts+","+all("acme|other")+"}", ok, "")
		f(root, "PUT /dashboards/all", "{"+charts+","+both+"}", http.StatusBadRequest, "all value of the variable $c")
		f(root, "PUT /dashboards/all", "{"+charts+","+both+","+all(".*")+"}", ok, both)
		f(root, "PUT /dashboards/usage", "{"+charts+`,"shared_with":["a b"]}`, http.StatusBadRequest, "shared_with[0]")

		export := f(root, "GET /dashboards/usage", "", ok, both)
		f(root, "POST /dashboards", export, ok, "")
		f(root, "POST /dashboards?replace=true", `{"name":"usage",`+charts+"}", ok, "")
		f(acme, "GET /dashboards/usage", "", unknown, notShared)
		f(root, "POST /dashboards?replace=true", export, ok, "")
		f(acme, "GET /dashboards/usage", "", ok, charts)
		f(root, "PUT /dashboards/usage", "{"+charts+`,"shared_with":[]}`, ok, `"markers":"deploy"}`)
		f(acme, "GET /dashboards/usage", "", unknown, notShared)
		f(root, "PUT /dashboards/usage", "{"+charts+`,"markers":""}`, ok, charts+"}")
	})
	if err != nil {
		t.Fatal(err)
	}
}
