package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestWrongPathDoesNotBlameTheToken(t *testing.T) {
	for path, status := range map[string]int{
		"/write/write":    http.StatusNotFound,
		"/v1/traces":      http.StatusNotFound,
		"/metrics/write":  http.StatusMethodNotAllowed,
		"/ui/write":       http.StatusMethodNotAllowed,
		"/api/v1/targets": http.StatusMethodNotAllowed,
	} {
		for _, authorization := range []string{
			"Bearer writer-token", "Token writer-token", "Token me:writer-token", basic("writer-token"), "",
		} {
			heard := &recordingObserver{}
			rg := newRig(t, func(c *Config) {
				scoped(t)(c)
				c.Observer = heard
			})
			r := request("POST", path+"?db=a&p=writer-token", "m a=1", "Authorization", authorization)
			if authorization == "" {
				r.Header.Del("Authorization")
			}
			w := rg.do(r)
			if w.Code != status || !strings.Contains(w.Body.String(), "writes go to /write") {
				t.Errorf("%s with %q: %d %s, want %d and the right paths", path, authorization, w.Code, w.Body, status)
			}
			var influxError struct{ Error string }
			if err := json.Unmarshal(w.Body.Bytes(), &influxError); err != nil && !isBearer(r) {
				t.Errorf("%s with %q: InfluxDB clients cannot read %s", path, authorization, w.Body)
			}
			logged := rg.log.String()
			if !strings.Contains(logged, `"sender":"192.0.2.1"`) || !strings.Contains(logged, `"caller":"writer"`) ||
				!strings.Contains(logged, `"path":"`+path+`"`) || strings.Contains(logged, "writer-token") {
				t.Errorf("%s with %q: logged %s", path, authorization, logged)
			}
			if want := fmt.Sprint("POST none ", status); !strings.HasPrefix(heard.String(), want) {
				t.Errorf("%s with %q: counted %s, want %s", path, authorization, heard, want)
			}
		}
	}
}

func TestOnlySendersAreMisdirected(t *testing.T) {
	f := func(method, target, authorization string, want bool) {
		t.Helper()
		rg := newRig(t, scoped(t))
		w := rg.do(request(method, target, "", "Authorization", authorization))
		if strings.Contains(w.Body.String(), "writes go to") != want ||
			strings.Contains(rg.log.String(), `"sender"`) != want {
			t.Errorf("%s %s: %s, logged %s, want misdirected=%v", method, target, w.Body, rg.log, want)
		}
	}
	f("GET", "/write/ping?verbose=true", basic("writer-token"), true)
	f("GET", "/api/v2/write/health", "Token writer-token", true)
	f("GET", "/api/v2/buckets/1", "Token writer-token", false)
	f("GET", "/wrong/api/v1/query", "Bearer both-token", false)
	f("POST", "/aggregate", "Bearer reader-token", false)
}

func TestStrangersLearnNoPaths(t *testing.T) {
	heard := &recordingObserver{}
	rg := newRig(t, func(c *Config) { c.Observer = heard })
	for _, path := range []string{"/write/write", "/metrics/write", "/ui/write"} {
		for _, authorization := range []string{"Token me:wrong", basic("wrong"), ""} {
			w := rg.do(request("POST", path+"?p=wrong", "m a=1", "Authorization", authorization))
			isDenied := w.Code == http.StatusUnauthorized || path == "/ui/write"
			if !isDenied || strings.Contains(w.Body.String(), "writes go to") {
				t.Errorf("%s with %q: %d %s", path, authorization, w.Code, w.Body)
			}
		}
	}
	if logged := rg.log.String(); strings.Contains(logged, `"sender"`) || strings.Contains(logged, `"path"`) {
		t.Errorf("logged %s", logged)
	}
	if counted := heard.String(); strings.Contains(counted, "none 404") || strings.Contains(counted, "none 405") {
		t.Errorf("counted %s, for which RaftMetricsWritesRejected fires", counted)
	}
}

func TestLoggedPathsAreBounded(t *testing.T) {
	rg := newRig(t, nil)
	f := func(path, want string) {
		t.Helper()
		before := len(rg.log.String())
		rg.do(request("POST", path, ""))
		logged := rg.log.String()[before:]
		if isNamed := strings.Contains(logged, `"sender"`); isNamed != (want != "") ||
			(isNamed && !strings.Contains(logged, `"path":"`+want+`"`)) {
			t.Errorf("%.50s: logged %s, want the path %q", path, logged, want)
		}
	}
	f("/a%1B%0A\"é", "/a%1B%0A%22%C3%A9")
	f("/write&p=secret", "/write")
	f("/write%3Fp=secret", "") // the same path
	f("/"+strings.Repeat("a", 100_000), "/"+strings.Repeat("a", loggedPathBytesMax-1))
	f("/v1/traces", "/v1/traces")
	f("/v1/logs", "/v1/logs")
	f("/one/too/many", "")
}
