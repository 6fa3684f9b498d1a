package postgres

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"
)

// TestAnalyticalQuestions answers each question of testdata/questions.txt with one statement.
func TestAnalyticalQuestions(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/questions.txt")
	must(t, err)
	s := start(t)
	for _, question := range strings.Split(strings.TrimSpace(string(text)), "\n\n")[1:] {
		input, want, _ := strings.Cut(question, "\n----\n")
		var sql strings.Builder
		for line := range strings.Lines(input) {
			if series, is := strings.CutPrefix(line, "+ "); is {
				s.writeSeries(t, strings.Fields(series))
			} else {
				sql.WriteString(line)
			}
		}
		_, got, _ := strings.Cut(strings.TrimSpace(s.post(t, "/sql?format=csv", sql.String())), "\n")
		if got != want {
			t.Errorf("%s\n%s, want\n%s", &sql, got, want)
		}
	}
}

// writeSeries stores a line of samples of testdata/questions.txt.
func (s server) writeSeries(t *testing.T, fields []string) {
	t.Helper()
	var body strings.Builder
	for i, sample := range fields[2:] {
		when, value, _ := strings.Cut(sample, "=")
		at, err := time.Parse("2006-01-02T15:04"[:len("2025-"+when)], "2025-"+when)
		must(t, err)
		fmt.Fprintf(&body, `{"metric_name":%q,"tags":{"who":%q},"timestamp":%q,"value":%s,"id":"%d"}`+"\n",
			fields[0], fields[1], at.Format(time.RFC3339), value, i)
	}
	response, err := s.http.Do(t.Context(), http.MethodPost, "/metrics", body.String(),
		"Content-Type", "application/x-ndjson")
	if err != nil || response.Status != http.StatusCreated {
		t.Fatal(fields, response.Body, err)
	}
}
