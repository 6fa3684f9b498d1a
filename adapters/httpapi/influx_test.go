package httpapi

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/influx"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
	"github.com/raftmetrics/raftmetrics/domain/write"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

const oneLine = `cpu,host=h1 usage_user=12.5,value=3i,model="x" 1722513600000000999`

func TestLinesReachTheRecorder(t *testing.T) {
	rg := newRig(t, nil)
	for _, target := range []string{
		"/write?db=telegraf", "/api/v2/write?org=o&bucket=b&precision=ns",
		"/write?precision=n&u=me&rp=&consistency=one",
	} {
		for _, headers := range [][]string{
			{},
			{"Content-Type", "text/plain; charset=utf-8"},
			{"Content-Encoding", "gzip"},
			{admission.HeaderIdempotencyKey, "k"},
		} {
			body := oneLine
			if len(headers) > 1 && headers[1] == "gzip" {
				body = zipped(t, body)
			}
			rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).DoAndReturn(
				func(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
					if req.Rule != write.Overwrite || len(req.Observations) != 2 ||
						(req.Idempotency != nil) != (len(headers) > 0 && headers[0] == admission.HeaderIdempotencyKey) {
						t.Errorf("%s: recorded %+v", target, req)
					}
					for i, want := range []string{`cpu_usage_user{host="h1"} 12.5`, `cpu{host="h1"} 3`} {
						s := req.Observations[i].At(received)
						if got := s.Series().Key() + " " + strings.TrimSpace(
							string(response.AppendNumber(nil, s.Value())),
						); got != want || s.Timestamp() != received {
							t.Errorf("%s: sample %d is %s at %s, want %s", target, i, got, s.Timestamp(), want)
						}
					}
					return inbound.RecordReply{Stored: 2}, nil
				})
			w := rg.do(request("POST", target, body, headers...))
			if skipped := map[string][]string(w.Header())[influx.HeaderSkipped]; w.Code != http.StatusNoContent ||
				w.Body.Len() != 0 || len(skipped) != 1 || skipped[0] != "1; cpu_model" {
				t.Errorf("%s %v: %d %s %v", target, headers, w.Code, w.Body, w.Header())
			}
		}
	}
}

func TestGoldenInflux(t *testing.T) {
	rg := newRig(t, nil)
	var tr transcript
	failure := error(nil)
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
			if failure != nil {
				return inbound.RecordReply{}, failure
			}
			return reply(ctx, req)
		})
	f := func(method, target, body string, headers ...string) {
		r := request(method, target, body, headers...)
		tr.add(r, strings.TrimSpace(strings.Join(headers, " ")+" "+body), rg.do(r))
	}
	f("GET", "/ping", "", "Authorization", "")
	f("HEAD", "/ping?wait_for_leader=1s", "")
	f("POST", "/query?db=&q=CREATE+DATABASE+telegraf", "")
	f("POST", "/query", `q=CREATE+DATABASE+%22telegraf%22`, "Content-Type", "application/x-www-form-urlencoded")
	f("GET", "/query?q=SHOW+DATABASES", "")
	f("GET", "/query?q=SHOW+DATABASES&db=a%22b", "")
	f("GET", "/query?q=SHOW+DATABASES&db=raftmetrics", "")
	f("GET", "/ping?verbose=true", "", "Authorization", "")
	f("GET", "/ping?verbose=true&u=me&p=wrong", "", "Authorization", "")
	f("GET", "/ping?verbose=false&u=me", "", "Authorization", "")
	rg.health.EXPECT().Health(gomock.Any()).Return(healthy)
	f("GET", "/ready", "")
	rg.health.EXPECT().Health(gomock.Any()).Return(inbound.Health{Status: inbound.Starting})
	f("GET", "/ready", "")
	f("GET", "/api/v2/orgs?org=home", "")
	f("GET", "/api/v2/buckets?orgID=0000000000000001", "")
	f("GET", "/api/v2/buckets?name=a%22b", "")
	f("POST", "/api/v2/buckets", `{"name":"home","retentionRules":[{"everySeconds":60}]}`)
	f("POST", "/api/v2/buckets", `{}`)
	f("POST", "/api/v2/query?org=home", `{"query":"buckets()"}`)
	f("GET", "/query?q=SHOW+MEASUREMENTS", "")
	f("GET", "/query", "")
	f("POST", "/write", "m value=1\nm,t=a u=2i 1722513600000000000")
	f("POST", "/write", "m s=\"a,b\",t=\"x\"\nm,t=a s=\"y\",u=1")
	f("POST", "/write", "")
	f("POST", "/write?strings=error", "m s=\"text\"")
	f("POST", "/write?precision=s", "m a=1 1722513600\nm,t= a=1 1722513600")
	f("POST", "/api/v2/write?org=o&bucket=b&precision=ms",
		"m a=1 1722513600000\n\n# comment\nm a=x\nm,t= a=1\nm,t=1,t=2 a=1\nm a=1 noon\nm")
	f("POST", "/write?precision=d", "m a=1")
	f("POST", "/write?strings=drop", "m a=1")
	f("POST", "/write?measurement=cpu", "m a=1")
	f("POST", "/write?timeout=0", "m a=1")
	f("POST", "/write", "m a=1", "Content-Encoding", "zstd")
	f("POST", "/write", "m a=1", "Content-Encoding", "gzip")
	f("POST", "/write", "m a=1", "Authorization", "Token wrong")
	f("GET", "/write", "")
	for _, failure = range []error{
		fault.New(fault.Unavailable, "no_leader", "shard 3 has no leader").WithDetail("stored", 0).
			WithDetail("unknown", 1),
		fault.New(fault.Exhausted, "memtable_full", "wait").WithRetryAfter(2 * time.Second),
		fault.New(fault.DiskFull, "disk_full", "no room"),
		fault.New(fault.Unprocessable, "series_limit", "too many series"),
		fault.New(fault.Internal, "internal", "not shown"),
	} {
		f("POST", "/write", "m a=1", response.HeaderRequestID, "id-1")
	}
	golden(t, "influx.txt", tr.String())
}

// TestInfluxWritesArePartial sends batches in which some or all lines can never be stored.
func TestInfluxWritesArePartial(t *testing.T) {
	rg := newRig(t, nil)
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
			why := fault.New(fault.Forbidden, "series_not_allowed", "not yours").
				WithDetail("series", []string{"theirs"})
			var theirs []int
			for i, o := range req.Observations {
				if o.Series().Name().String() == "theirs" {
					theirs = append(theirs, i)
				}
			}
			if req.Rejections == nil {
				return inbound.RecordReply{}, why
			}
			req.Rejections.Note(why, theirs...)
			return inbound.RecordReply{Stored: len(req.Observations) - len(theirs)}, nil
		})
	const counts = `"series":["theirs"],"stored":%d,"not_stored":%d}`
	f := func(body string, status int, want string, headers ...string) {
		t.Helper()
		for _, target := range []string{"/write?precision=s", "/api/v2/write?precision=s"} {
			w := rg.do(request("POST", target, body, headers...))
			if got := w.Body.String(); w.Code != status || !strings.Contains(got, want) ||
				!strings.Contains(got, `"reason":"series_not_allowed"`) {
				t.Errorf("%s: %d %s, want %d with %s", target, w.Code, got, status, want)
			}
		}
	}
	f("ours value=1 1722513600\ntheirs value=1 1722513600", http.StatusBadRequest,
		`"error":"partial write: series_not_allowed dropped=1; not yours; unable to parse or store, do not retry"`)
	f("ours value=1 1722513600\ntheirs value=1 1722513600", http.StatusBadRequest, fmt.Sprintf(counts, 1, 1))
	f("theirs value=1 1722513600\ntheirs value=1 1722513601", http.StatusBadRequest, fmt.Sprintf(counts, 0, 2))
	f("ours value=1 1722513600\ntheirs value=1 1722513600", http.StatusForbidden, `"error":"not yours"`,
		admission.HeaderIdempotencyKey, "k")
	f = func(body string, status int, want string, headers ...string) {
		t.Helper()
		if w := rg.do(request("POST", "/write?precision=s", body, headers...)); w.Code != status ||
			!strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s, want %d with %s", body, w.Code, w.Body, status, want)
		}
	}
	const mixed = "ours value=1 1722513600\nours,host= value=1 1722513600\ntheirs value=1 1722513600"
	f(mixed, http.StatusBadRequest, `"error":"partial write: invalid_lines dropped=2; line 2: tags.host: is empty`)
	f(mixed, http.StatusBadRequest, `"stored":1,"not_stored":2}`)
	f(mixed, http.StatusBadRequest, `(1 of 3 lines are bad); nothing was stored`, admission.HeaderIdempotencyKey, "k")
	f("ours value=1 1722513600\ntheirs value=1", http.StatusBadRequest, `"stored":1,"not_stored":1}`)
	const untimed = "ours value=1\nours value=\nours,host=a value=2"
	f(untimed, http.StatusBadRequest, `"stored":2,"not_stored":1}`)
	f(untimed, http.StatusBadRequest, "nothing was stored", admission.HeaderIdempotencyKey, "k")
}

func TestInfluxQueriesAreBounded(t *testing.T) {
	rg := newRig(t, nil)
	body := "q=CREATE+DATABASE+" + strings.Repeat("x", influx.QueryBytesMax)
	w := rg.do(request("POST", "/query", body, "Content-Type", "application/x-www-form-urlencoded"))
	if w.Code != http.StatusRequestEntityTooLarge || !strings.Contains(w.Body.String(), "body_too_large") {
		t.Errorf("%d %.200s", w.Code, w.Body)
	}
}

func TestInfluxAuthenticationSchemes(t *testing.T) {
	rg := newRig(t, nil)
	rg.acceptWrites()
	f := func(target string, status int, header ...string) {
		t.Helper()
		r := request("POST", target, "m value=1")
		r.Header["Authorization"] = header
		if w := rg.do(r); w.Code != status {
			t.Errorf("%s %q: %d %s, want %d", target, header, w.Code, w.Body, status)
		}
	}
	basic := func(user, password string) string {
		r := &http.Request{Header: http.Header{}}
		r.SetBasicAuth(user, password)
		return r.Header.Get("Authorization")
	}
	const yes, no = http.StatusNoContent, http.StatusUnauthorized
	for _, path := range []string{"/write", "/api/v2/write"} {
		f(path, yes, "Bearer "+token)
		f(path, yes, "Token "+token)
		f(path, yes, "token "+token)
		f(path, yes, basic("anybody", token))
		f(path, yes, basic("", token))
		f(path, yes, "Token me:"+token)
		f(path, yes, "Token :"+token)
		f(path, no, "Token "+token+":x")
		f(path, no, "Token me:")
		f(path, no, "Bearer me:"+token)
		f(path, no)
		f(path, no, "Token "+token+"x")
		f(path, no, "Token")
		f(path, no, basic(token, "x"))
		f(path, no, "Basic "+token)
		f(path, no, "Token "+token, "Token "+token)
		f(path+"?p="+token, no, "Token x") // the header takes precedence
	}
	f("/write?u=me&p="+token, yes)
	f("/write?u=me&p=x", no)
	f("/write?u=me&p=", no)
	f("/api/v2/write?p="+token, no)
	f("/metrics?p="+token, no)
	f("/metrics", no, "Token "+token)
	f("/metrics", no, basic("me", token))
	if strings.Contains(rg.log.String(), token) {
		t.Error("the log holds the token")
	}
}

func TestIdempotencyDigestCoversParameters(t *testing.T) {
	rg := newRig(t, nil)
	seen := map[[32]byte]string{}
	var digest [32]byte
	rg.recorder.EXPECT().Record(gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(ctx context.Context, req inbound.RecordRequest) (inbound.RecordReply, error) {
			digest = req.Idempotency.Digest
			return reply(ctx, req)
		})
	f := func(target, body string, known bool) {
		t.Helper()
		if w := rg.do(request("POST", target, body, admission.HeaderIdempotencyKey,
			"k")); w.Code != http.StatusNoContent {
			t.Fatalf("%s: %d %s", target, w.Code, w.Body)
		}
		if first, ok := seen[digest]; ok != known {
			t.Errorf("%s %q: the digest is that of %q", target, body, first)
		}
		seen[digest] = target + " " + body
	}
	f("/write", "m a=1 5", false)
	f("/write?precision=s", "m a=1 5", false)
	f("/write?strings=error", "m a=1 5", false)
	f("/write", "m a=1 6", false)
	f("/api/v2/write?precision=ns&bucket=b&timeout=1s", "m a=1 5", true)
	// Releases have stored these digests, which must still identify a write that is retried after an upgrade.
	if want := sha256.Sum256([]byte("line protocol\x00ns\x00false\x00\x00m a=1 5")); digest != want {
		t.Errorf("the digest is %x, want %x", digest, want)
	}
}

func TestLinesAreBounded(t *testing.T) {
	rg := newRig(t, nil)
	f := func(body string, length int64, status int, limit string, headers ...string) {
		t.Helper()
		r := request("POST", "/write", body, headers...)
		r.ContentLength = length
		if w := rg.do(r); w.Code != status || !strings.Contains(w.Body.String(), limit) {
			t.Errorf("%.20q of %d bytes: %d %.200s, want %d", body, length, w.Code, w.Body, status)
		}
	}
	comment := "#" + strings.Repeat(" ", admission.BodyBytesMax)
	f(comment, int64(len(comment)), http.StatusRequestEntityTooLarge, `"limit":16777216`)
	f(comment, -1, http.StatusRequestEntityTooLarge, `"limit":16777216`)
	f(zipped(t, comment), -1, http.StatusRequestEntityTooLarge, `"limit":16777216`, "Content-Encoding", "gzip")
	f(comment[1:], -1, http.StatusNoContent, "")
	f(strings.Repeat("m a=1\n", metric.BatchSamplesMax+1), -1, http.StatusRequestEntityTooLarge, `"limit":100000`)
	defer rg.exhaustBodyBudget(t, "after all that")()
	large := comment[:admission.ReserveStepBytes+1]
	f(large, int64(len(large)), http.StatusServiceUnavailable, "too_many_bytes")
	f(large[:len(large)-1], int64(len(large)-1), http.StatusNoContent, "") // A small body needs no budget.
}

func TestTokenMayContainAColon(t *testing.T) {
	rg := newRig(t, func(c *Config) {
		const tokens = "a write with:a-colon\nb write expired-token until=2020-01-01"
		if err := c.Tokens.Replace([]byte(tokens)); err != nil {
			t.Fatal(err)
		}
	})
	rg.acceptWrites()
	f := func(credentials string, status int, want string) {
		t.Helper()
		w := rg.do(request("POST", "/api/v2/write", "m a=1", "Authorization", "Token "+credentials))
		if w.Code != status || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s, want %d with %q", credentials, w.Code, w.Body, status, want)
		}
	}
	f("with:a-colon", http.StatusNoContent, "")
	f("me:with:a-colon", http.StatusNoContent, "")
	f("me:expired-token", http.StatusUnauthorized, "has expired")
}

func TestHealthTellsWritersOnlyReadiness(t *testing.T) {
	rg := newRig(t, scoped(t))
	f := func(health inbound.Health, authorization string, status int, want string) {
		t.Helper()
		if status != http.StatusForbidden && status != http.StatusUnauthorized {
			rg.health.EXPECT().Health(gomock.Any()).Return(health)
		}
		w := rg.do(request("GET", "/health", "", "Authorization", authorization))
		if w.Code != status || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s, want %d with %s", authorization, w.Code, w.Body, status, want)
		}
	}
	const (
		pass = `{"name":"raftmetrics","status":"pass","message":"ready for writes","version":"1.8.0-raftmetrics"}`
		fail = `{"name":"raftmetrics","status":"fail","message":"not ready","version":"1.8.0-raftmetrics"}`
	)
	for _, authorization := range []string{"Token writer-token", "Token me:writer-token", basic("writer-token")} {
		f(healthy, authorization, http.StatusOK, pass)
		f(
			inbound.Health{Status: inbound.Starting, Message: "waits"},
			authorization,
			http.StatusServiceUnavailable,
			fail,
		)
	}
	f(healthy, "Bearer writer-token", http.StatusForbidden, "missing_scope")
	f(healthy, "Token wrong", http.StatusUnauthorized, "unauthenticated")
	for _, authorization := range []string{"Token reader-token", "Token both-token", "Bearer both-token"} {
		f(healthy, authorization, http.StatusOK, `"node_id":"worker-1"`)
	}
}
