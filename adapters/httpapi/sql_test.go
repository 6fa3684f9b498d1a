package httpapi

import (
	"context"
	"io"
	"strings"
	"testing"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/data"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

func TestGoldenSQL(t *testing.T) {
	rg := newRig(t, nil)
	var failure error
	rg.statements.EXPECT().RunStatement(gomock.Any(), gomock.Any(), gomock.Any()).AnyTimes().DoAndReturn(
		func(_ context.Context, req inbound.StatementRequest, to io.Writer) (int64, error) {
			if req.Statement.Options().Caller == "" {
				t.Error("the statement has no caller")
			}
			if failure != nil {
				return 0, failure
			}
			result := map[statement.Format]string{
				statement.JSON: "[\n\t{\"n\":1}\n]\n", statement.CSV: "n\n1\n", statement.Parquet: "PAR1…PAR1",
				statement.Arrow: "ARROW",
			}
			_, err := io.WriteString(to, result[req.Statement.Format()])
			return 1, err
		})
	var tr transcript
	f := func(target, body string, headers ...string) {
		r := request("POST", target, body, headers...)
		tr.add(r, strings.Join(headers, " ")+"\n"+body[:min(len(body), 40)], rg.do(r))
	}
	const text = "SELECT 1 AS n"
	f("/sql", text)
	f("/sql", text, "Content-Type", "application/x-www-form-urlencoded")
	f("/sql", text, "Content-Type", "application/sql; charset=utf-8", "Accept", "text/csv")
	f("/sql", text, "Accept", "application/vnd.apache.parquet")
	f("/sql", text, "Accept", "application/vnd.apache.arrow.stream")
	f("/sql?format=arrow", text)
	f("/sql?format=csv&level=none&timeout=2s", text)
	f("/sql?format=xml", text)
	f("/sql?q=1", text)
	f("/sql", " ")
	f("/sql", strings.Repeat("-", statement.TextBytesMax+1))
	f("/sql", text, "Content-Type", "text/xml")
	f("/sql", "{}", "Content-Type", "application/json")
	f("/sql", `{"statement":"SELECT $1 AS n","parameters":[1]}`, "Content-Type", "application/json")
	f("/sql", `{"statement":"SELECT $1","params":[1]}`)
	f("/sql", `{"parameters":{"a":1}}`)
	f("/sql", `{"statement":"SELECT 1"} {}`)
	f("/sql?param=1", `{"statement":"SELECT $1"}`)
	f("/sql", `{"statement":"`+strings.Repeat("-", data.SQLBodyBytesMax))
	f("/sql", text, "Content-Encoding", "gzip")
	get := func(target string, headers ...string) {
		r := request("GET", target, "", headers...)
		tr.add(r, strings.Join(headers, " "), rg.do(r))
	}
	get("/sql?q=SELECT+1+AS+n", "Authorization", basic(token), "Accept", "application/json, */*")
	get("/sql?q=SELECT+1+AS+n", "Authorization", basic(token), "Sec-Fetch-Site", "cross-site")
	get("/sql?q=SELECT+1+AS+n&format=json")
	get("/sql")
	get("/sql?q=SELECT+1;")
	failure = fault.New(fault.Invalid, "invalid_statement", "m").WithDetail("position", 3)
	f("/sql", text)
	failure = statement.ErrTooLarge
	f("/sql", text)
	golden(t, "sql.txt", tr.String())
	if done := rg.running.done; len(done) == 0 || done[0].Text != "statement=SELECT+1+AS+n" {
		t.Errorf("the journal has %+v, want the statement", done)
	}
}

// TestTablesOfferBasicAuthentication covers tools that send their password only after a challenge.
func TestTablesOfferBasicAuthentication(t *testing.T) {
	rg := newRig(t, nil)
	f := func(want bool, method, target string, headers ...string) {
		t.Helper()
		r := request(method, target, "", headers...)
		r.Header.Del("Authorization")
		if got := strings.Join(
			rg.do(r).Header().Values("WWW-Authenticate"),
			" ",
		); strings.Contains(
			got,
			"Basic",
		) != want {
			t.Errorf("%s %s %v: %s, want Basic=%v", method, target, headers, got, want)
		}
	}
	f(true, "GET", "/sql")
	f(true, "HEAD", "/samples")
	f(false, "GET", "/sql", "Sec-Fetch-Site", "same-origin")
	f(false, "POST", "/metrics")
}
