package httpapi

import (
	"net/http"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/console"
)

// TestConsole follows every reference from the first page, as a browser does, without a token.
func TestConsole(t *testing.T) {
	rg := newRig(t, nil)
	get := func(target string, headers ...string) (int, http.Header, string) {
		r := request("GET", target, "", headers...)
		r.Header.Del("Authorization")
		w := rg.do(r)
		return w.Code, w.Header(), w.Body.String()
	}
	if code, headers, _ := get("/graph?g0.expr=a%2Bb+%3E+1&g0.tab=1"); code != http.StatusFound ||
		headers.Get("Location") != "ui/#/explore?mode=promql&promql=a%2Bb+%3E+1" {
		t.Errorf("a link to an expression leads to %q (%d)", headers.Get("Location"), code)
	}
	for _, home := range []string{"/", "/ui"} {
		if code, headers, _ := get(home); code != http.StatusFound || headers.Get("Location") != "ui/" {
			t.Errorf("GET %s: %d to %q, want a relative redirect to the console", home, code, headers.Get("Location"))
		}
	}
	references := regexp.MustCompile(`(?:src|href|from|request|URL)[ =(]"([./a-z]*[a-z]\.[a-z]+)"`)
	seen, todo := map[string]bool{"": true}, []string{""}
	for len(todo) > 0 {
		name := todo[0]
		todo = todo[1:]
		code, headers, body := get("/ui/" + name)
		if code != http.StatusOK || headers.Get("Content-Security-Policy") != console.ContentSecurityPolicy ||
			headers.Get("Content-Type") == "" {
			t.Errorf("GET /ui/%s: %d %v", name, code, headers)
		}
		if again, _, _ := get("/ui/"+name, "If-None-Match", headers.Get("ETag")); again != http.StatusNotModified {
			t.Errorf("GET /ui/%s again: %d, want 304", name, again)
		}
		if strings.Contains(strings.ReplaceAll(body, "http://www.w3.org", ""), "http://") ||
			strings.Contains(body, "https://") {
			t.Errorf("/ui/%s names another host", name)
		}
		for _, m := range references.FindAllStringSubmatch(body, -1) {
			target, isAbsolute := strings.CutPrefix(m[1], "/ui/")
			if !isAbsolute {
				target = path.Join(path.Dir(name), target)
			}
			if !seen[target] {
				seen[target], todo = true, append(todo, target)
			}
		}
	}
	files, err := console.Files()
	if err != nil || len(seen) != len(files) {
		t.Errorf("%d files are referenced, %d exist: %v", len(seen), len(files), err)
	}
	if _, _, body := get("/ui/chart.css"); !strings.Contains(body, "Reload the page") {
		t.Errorf("the page of an earlier release gets the style %q, want one that says to reload", body)
	}
	if code, _, _ := get("/ui/nothing.js"); code != http.StatusNotFound {
		t.Errorf("GET /ui/nothing.js: %d, want 404", code)
	}
}
