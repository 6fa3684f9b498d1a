package access

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/metric"
)

// TestPatterns checks which series the scopes of a line cover.
func TestPatterns(t *testing.T) {
	series := func(key string) metric.Series {
		s, err := metric.ParseSeriesKey(key)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	ours, theirs := series(`app_cpu{team="a b,c}"}`), series(`cpu{team="b"}`)
	f := func(scopes string, readsOurs, readsTheirs, writesOurs, writesTheirs bool) {
		t.Helper()
		tokens := NewTokens()
		if err := tokens.Replace([]byte("team " + scopes + " a-token-of-the-team")); err != nil {
			t.Fatal(err)
		}
		c, ok := tokens.Find("a-token-of-the-team", time.Now)
		p := c.Permission()
		got := []bool{
			c.May(Read) && p.Reads.Has(ours), c.May(Read) && p.Reads.Has(theirs), c.May(Write) && p.Writes.Has(ours),
			c.May(Write) && p.Writes.Has(theirs),
		}
		for i, want := range []bool{readsOurs, readsTheirs, writesOurs, writesTheirs} {
			if !ok || got[i] != want {
				t.Errorf("%s: reads ours and theirs, writes ours and theirs: %v, want %v, %v, %v, %v",
					scopes, got, readsOurs, readsTheirs, writesOurs, writesTheirs)
				break
			}
		}
		if whole := readsTheirs && (writesTheirs || !c.May(Write)); c.May(ReadAll) != (whole && c.May(Read)) {
			t.Errorf("%s: may read all series: %v", scopes, c.May(ReadAll))
		}
	}
	f(`read`, true, true, false, false)
	f(`read,write`, true, true, true, true)
	f(`read{team="a b,c}"}`, true, false, false, false)
	f(`read,write{team="a b,c}"}`, true, false, true, false)
	f(`write{ __name__ =~ "app_.*" },read`, true, true, true, false)
	f(`read{team!="b"},write{__name__="cpu"}`, true, false, false, true)
}

func TestInvalidLines(t *testing.T) {
	for line, want := range map[string]string{
		`a read{team="a" secret-token`:                              "a pattern without its end",
		`a read{team=a} secret-token`:                               "wrong pattern",
		`a read{} secret-token`:                                     "wrong pattern",
		`a read{team="a"},read{team="b"} secret-token`:              "the scope read twice",
		`a admin{team="a"} secret-token`:                            "pattern for admin",
		`a admin,read{team="a"} secret-token`:                       "pattern for admin",
		`a read{team="a"},admin secret-token`:                       "has a pattern and admin",
		`a read,write,alerts{a="b"},silence secret-token`:           "a pattern and silence",
		`a alerts{team="a"},read secret-token`:                      "a pattern for alerts alone",
		`a read{team="a"},alerts{team="b"} secret-token`:            "a pattern for alerts alone",
		`a write,alerts secret-token`:                               "alerts without read",
		`a read secret-token until=yesterday`:                       "ends at a wrong time",
		`a read secret-token until=now/y`:                           "ends at a wrong time",
		`a read secret-token until=-1d`:                             "depends on when the file is read",
		`a read secret-token requests-at-once=0`:                    "expected until=YYYY-MM-DD, requests-at-once=20",
		`a read secret-token requests-at-once=1 requests-at-once=2`: "each once",
		`a read until=2027-01-31 secret-token`:                      "a word after the token",
	} {
		err := NewTokens().Replace([]byte(line))
		if fault.KindOf(err) != fault.Invalid || !strings.HasPrefix(err.Error(), "line 1 ") ||
			!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, want %q, without the token", line, err, want)
		}
	}
}

// TestTokensExpire checks just before and after the end of the last day, in UTC.
func TestTokensExpire(t *testing.T) {
	tokens := NewTokens()
	if err := tokens.Replace(
		[]byte(
			"# comment\na read first-token until=2027-01-31\nb read second-token until=2027-01-31T12:00Z\nc " +
				"read third-token",
		),
	); err != nil {
		t.Fatal(err)
	}
	last := time.Date(2027, 2, 1, 0, 0, 0, 0, time.UTC).Add(-time.Microsecond)
	for at, want := range map[time.Time]string{
		last.Add(-12 * time.Hour): "abc", last: "ac", last.Add(time.Millisecond): "c",
	} {
		var valid []string
		for _, token := range []string{"first-token", "second-token", "third-token"} {
			if c, ok := tokens.Find(token, func() time.Time { return at }); ok {
				valid = append(valid, c.Name())
			}
		}
		if strings.Join(valid, "") != want {
			t.Errorf("at %s the tokens of %q are valid, want %q", at, valid, want)
		}
	}
	if got := tokens.Expiries(last.Add(time.Second)); len(got) != 2 || got[0].Line != 3 || got[1].Line != 2 {
		t.Errorf("Endings=%v, want lines 3 and 2", got)
	}
	if got := tokens.Expiries(last.Add(-time.Hour)); len(got) != 1 {
		t.Errorf("Endings=%v an hour earlier, want one", got)
	}
}

// TestTokenLimitsSurviveReload exhausts a token's quota and waits for it to refill.
func TestTokenLimitsSurviveReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tokens := NewTokens()
		find := func(text string) Caller {
			t.Helper()
			if err := tokens.Replace([]byte(text)); err != nil {
				t.Fatal(err)
			}
			c, _ := tokens.Find("a-token-of-an-agent", time.Now)
			return c
		}
		const line = "agent write a-token-of-an-agent requests-at-once=1 samples-per-second=100"
		before := find(line)
		leave, err := before.Enter()
		if err != nil {
			t.Fatal(err)
		}
		after := find("# a comment\n" + line)
		if _, err := after.Enter(); fault.KindOf(err) != fault.Exhausted || fault.From(err).RetryAfter() == 0 {
			t.Errorf("a second request: %v", err)
		}
		leave()
		if leave, err = after.Enter(); err != nil {
			t.Errorf("after the first has ended: %v", err)
		}
		leave()

		store := func(samples int, want time.Duration) {
			t.Helper()
			p := after.Permission()
			wait := time.Duration(0)
			err := p.Admit(samples)
			if err != nil {
				wait = fault.From(err).RetryAfter()
			}
			if wait < want || wait > want+time.Second || (err != nil) != (want > 0) {
				t.Errorf("%d samples: %v, wait %v, want %v", samples, err, wait, want)
			}
		}
		store(500, 0) // exceeds one second's quota: later writes wait accordingly
		store(1, 4*time.Second)
		time.Sleep(3 * time.Second)
		store(1, time.Second)
		time.Sleep(1100 * time.Millisecond)
		store(1, 0)

		time.Sleep(time.Second)
		p := after.Permission()
		for part := range 3 { // of one request
			if err := p.Admit(200); err != nil {
				t.Errorf("part %d of a large request: %v", part, err)
			}
		}
		store(1, 5*time.Second) // all parts count
	})
}
