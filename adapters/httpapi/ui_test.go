package httpapi

import (
	"maps"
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
	references := regexp.MustCompile(`(?:src|href|from|request|URL)[ =(]"([./a-z0-9]*[a-z]\.[a-z]+)"`)
	seen, todo := map[string]bool{"": true}, []string{""}
	missing := []string{"nothing.js", "0123456789abcdef/a/b/c/d.js"}
	for len(todo) > 0 {
		name := todo[0]
		todo = todo[1:]
		code, headers, body := get("/ui/" + name)
		if code != http.StatusOK || headers.Get("Content-Security-Policy") != console.ContentSecurityPolicy ||
			headers.Get("Content-Type") == "" {
			t.Errorf("GET /ui/%s: %d %v", name, code, headers)
		}
		hash, plain, isHashed := strings.Cut(name, "/")
		if got := headers.Get("Cache-Control"); strings.Contains(got, "immutable") != isHashed {
			t.Errorf("GET /ui/%s: Cache-Control is %q", name, got)
		}
		if isHashed {
			if _, h, got := get("/ui/" + plain); got != body || h.Get("Cache-Control") != "no-cache" {
				t.Errorf("GET /ui/%s: %v, want the same file, to be revalidated", plain, h)
			}
			missing = append(missing, "0123456789abcdef/"+plain, hash+"/index.html")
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
	maps.DeleteFunc(files, func(_ string, file console.File) bool { return file.Immutable })
	if err != nil || len(seen) != len(files) {
		t.Errorf("%d files are referenced, %d exist: %v", len(seen), len(files), err)
	}
	for _, name := range missing {
		if code, h, _ := get("/ui/" + name); code < http.StatusBadRequest || h.Get("Cache-Control") != "no-store" {
			t.Errorf("GET /ui/%s: %d %v, want an error that is not cached", name, code, h)
		}
	}
}
