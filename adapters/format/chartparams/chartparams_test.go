package chartparams

import (
	"encoding/json"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

func encode(t *testing.T, text string) (string, error) {
	t.Helper()
	var fields Fields
	if err := json.Unmarshal([]byte(text), &fields); err != nil {
		t.Fatal(err)
	}
	return fields.Encode("p")
}

func decode(t *testing.T, query string) string {
	t.Helper()
	fields, _ := Decode(query)
	text, err := json.Marshal(fields)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestDecode(t *testing.T) {
	f := func(query, want string) {
		t.Helper()
		if got := decode(t, query); got != want {
			t.Errorf("Decode(%q) = %s, want %s", query, got, want)
		}
	}
	f("?sql=SELECT+1%2B1;", `{"sql":"SELECT 1+1;"}`)
	f("filter=a%3Db&also=promql%3Da%252Bb", `{"also":[{"promql":"a+b"}],"filter":["a=b"]}`)
	f(`columns=[{"name":"a"}]&mappings=[&legend=[1]`, `{"columns":[{"name":"a"}],"legend":"[1]","mappings":"["}`)
	for _, query := range []string{"&", "promql=a % 2", "legend=%FF", "by=a&by=b", "also=also%3Da", "also=a%3D%25"} {
		f(query, "null")
	}
}

func TestEncode(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		got, err := encode(t, text)
		if got != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("Encode(%s) = %q, %v, want %q", text, got, err, want)
		}
	}
	f(`{"max":0.5,"min":null,"filter":"a=~b.+"}`, "filter=a%3D~b.%2B&max=0.5")
	f(`{"columns": [ 1, 2 ]}`, "columns=%5B1%2C2%5D")
	f(`{"stack":true}`, "p.stack")
	f(`{"filter":[{}]}`, "p.filter")
	f(`{"also":{}}`, "p.also")
	f(`{"also":[{},{"by":["a","b"]}]}`, "p.also[1].by")
	f(`{"also":[{"also":[]}]}`, "p.also[0]")
}

func TestAnyTextSurvives(t *testing.T) {
	seed := testseed.Get(t)
	random := rand.New(rand.NewPCG(seed, 0))
	parts := []string{
		"+",
		" ",
		"%",
		"%2B",
		"&",
		"=",
		";",
		"?",
		"#",
		`"`,
		`\`,
		"\r\n",
		"\x00",
		"ä",
		"<",
		"[",
		"1",
		"null",
	}
	text := func() string {
		var b strings.Builder
		for range random.IntN(6) {
			b.WriteString(parts[random.IntN(len(parts))])
		}
		return b.String()
	}
	query := func() url.Values {
		return url.Values{"promql": {text()}, "filter": {text(), text()}, "mappings": {text()}, text(): {text()}}
	}
	for range 500 {
		chart := query()
		for range random.IntN(3) {
			chart.Add("also", query().Encode())
		}
		want := chart.Encode()
		if got, err := encode(t, decode(t, want)); err != nil || got != want {
			t.Fatalf("got %q, %v, want %q", got, err, want)
		}
	}
}
