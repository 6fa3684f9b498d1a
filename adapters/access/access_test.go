package access

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const file = `# who may do what
grafana   read        a-token-of-grafana

telegraf  write       a-token-of-telegraf
telegraf  write       the-next-of-telegraf
quoted    read        "a-quoted-token"
	etl read,write sha256:`

func sum(text string) string {
	d := sha256.Sum256([]byte(text))
	return hex.EncodeToString(d[:])
}

func TestScopes(t *testing.T) {
	tokens := NewTokens()
	tokens.AddAdmin("AUTH_TOKEN", "the-root-token")
	if err := tokens.Replace([]byte(file + strings.ToUpper(sum("a-hashed-token")) + "\r\n")); err != nil {
		t.Fatal(err)
	}
	for token, want := range map[string]struct {
		name string
		may  []Scope
	}{
		"a-token-of-grafana":   {"grafana", []Scope{Read}},
		"a-token-of-telegraf":  {"telegraf", []Scope{Write}},
		"the-next-of-telegraf": {"telegraf", []Scope{Write}},
		"a-quoted-token":       {"quoted", []Scope{Read}},
		`"a-quoted-token"`:     {"quoted", []Scope{Read}},
		"a-hashed-token":       {"etl", []Scope{Read, Write}},
		"the-root-token":       {"AUTH_TOKEN", []Scope{Read, Write, Admin}},
	} {
		c, ok := tokens.Find(token, time.Now)
		if !ok || c.Name() != want.name {
			t.Errorf("Find(%s)=%q, %v, want %s", token, c.Name(), ok, want.name)
		}
		for _, s := range []Scope{Read, Write, Admin} {
			allowed := strings.Contains(strings.Join(names(want.may), ","), s.String())
			if err := c.Require(s); (err == nil) != allowed || err != nil &&
				(fault.KindOf(err) != fault.Forbidden || !strings.Contains(err.Error(), "scope "+s.String())) {
				t.Errorf("%s needs %s: %v, want allowed=%v", c.Name(), s, err, allowed)
			}
		}
	}
	for _, token := range []string{"", "a-token", sum("a-hashed-token"), "sha256:" + sum("a-hashed-token"), "#"} {
		if c, ok := tokens.Find(token, time.Now); ok {
			t.Errorf("%q is the token of %s", token, c.Name())
		}
	}
}

func names(scopes []Scope) (list []string) {
	for _, s := range scopes {
		list = append(list, s.String())
	}
	return list
}

func TestReplace(t *testing.T) {
	tokens := NewTokens()
	tokens.AddAdmin("AUTH_TOKEN", "the-root-token")
	if err := tokens.Replace([]byte("a read first-token\n")); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"a read":                                       "line 1 has 2 words",
		"a read secret-token more":                     "line 1 has a word after the token",
		"\n\na all secret-token":                       "line 3 has an unknown scope",
		"a read, secret-token":                         "line 1 has an unknown scope",
		"a read s3cret":                                "8 to 4096",
		"a read secret-tökén":                          "8 to 4096",
		"a read sha256:secret":                         "64 hexadecimal digits",
		"a read sha256:" + sum("x") + "00":             "64 hexadecimal digits",
		"a read secret-token\nb write secret-token":    "line 2 has the same token as a",
		strings.Repeat("a", 65) + " read secret-token": "at most 64",
	} {
		err := tokens.Replace([]byte(text))
		if fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%q: %v, want an Invalid error with %q and without the token", text, err, want)
		}
	}
	if _, ok := tokens.Find("first-token", time.Now); !ok || tokens.Count() != 2 {
		t.Errorf("a wrong file removed the tokens: %d left", tokens.Count())
	}
	if err := tokens.Replace([]byte("# none\n")); err != nil {
		t.Fatal(err)
	}
	if _, ok := tokens.Find("first-token", time.Now); ok {
		t.Error("a removed token is still valid")
	}
	if _, ok := tokens.Find("the-root-token", time.Now); !ok {
		t.Error("the token of AUTH_TOKEN is gone")
	}
}

func TestPlaintextToken(t *testing.T) {
	f := func(before, scope, want string) {
		t.Helper()
		if got := PlaintextToken([]byte(before+file+sum("x")), scope); got != want {
			t.Errorf("ClearToken(%s)=%q, want %q", scope, got, want)
		}
	}
	f("", "read", "a-token-of-grafana")
	f("", "write", "a-token-of-telegraf")
	f("", "admin", "")
	f("", "any", "")
	f("", "all", "")
	const stronger = "me admin a-token-of-mine\nboth read,write a-token-for-both\n"
	f(stronger, "read", "a-token-of-grafana")
	f(stronger, "write", "a-token-of-telegraf")
	f(stronger, "admin", "a-token-of-mine")
}

func TestLineEnds(t *testing.T) {
	for _, end := range []string{"\n", "\r\n", "\r"} {
		tokens := NewTokens()
		text := strings.Join([]string{"# clients", "a read first-token", "", "b write second-token", ""}, end)
		if err := tokens.Replace([]byte(text)); err != nil {
			t.Fatalf("%q: %v", end, err)
		}
		for token, want := range map[string]string{"first-token": "a", "second-token": "b"} {
			if c, ok := tokens.Find(token, time.Now); !ok || c.Name() != want {
				t.Errorf("%q: Find(%s)=%q, %v, want %s", end, token, c.Name(), ok, want)
			}
		}
		if err := tokens.Replace([]byte(text + "wrong")); err == nil || !strings.Contains(err.Error(), "line 5 ") {
			t.Errorf("%q: got %v, want an error in line 5", end, err)
		}
	}
}

func TestKeyFollowsTheLineOfAToken(t *testing.T) {
	key := func(file, token string) string {
		tokens := NewTokens()
		err := tokens.Replace([]byte(file))
		c, found := tokens.Find(token, time.Now)
		if err != nil || !found {
			t.Fatalf("%s: found=%v, %v", file, found, err)
		}
		return c.Key()
	}
	const line = "a read first-token"
	first := key(line, "first-token")
	if key("b read other-token\n"+line, "first-token") != first {
		t.Error("another token's line changed the key")
	}
	if key("a read other-token", "other-token") == first ||
		key(`a read{team="a"} first-token`, "first-token") == first {
		t.Error("another token or pattern has the same key")
	}
}

func TestAdminFingerprint(t *testing.T) {
	a, b := NewTokens(), NewTokens()
	if got := a.AdminFingerprint("cluster"); got != "" {
		t.Errorf("without a token: %q, want none", got)
	}
	f := func(salt string, want bool) {
		t.Helper()
		if got := a.AdminFingerprint("cluster") == b.AdminFingerprint(salt); got != want {
			t.Errorf("equal=%v, want %v", got, want)
		}
	}
	a.AddAdmin("a", "one-token")
	b.AddAdmin("b", "one-token")
	f("cluster", true)
	f("another cluster", false)
	b.ReplaceAdmin("b", DevelopmentToken)
	f("cluster", false)
	a.ReplaceAdmin("a", DevelopmentToken)
	f("cluster", true)
}

func TestSilenceTakesNoPattern(t *testing.T) {
	for scopes, isValid := range map[string]bool{
		"silence": true, "read,silence": true, "silence,write": true,
		`silence{a="b"}`: false, `silence,read{a="b"}`: false, `read{a="b"},silence`: false,
		`write{a="b"},read,silence`: false,
	} {
		err := NewTokens().Replace([]byte("oncall " + scopes + " a-token-of-oncall"))
		if (err == nil) != isValid || (err != nil && !strings.Contains(err.Error(), "a pattern and silence")) {
			t.Errorf("%s: %v, want valid=%v", scopes, err, isValid)
		}
	}
}

func TestAlertsFollowTheSelectorOfRead(t *testing.T) {
	for scopes, wantHidden := range map[string]bool{
		`read{a="b"}`: true, `read,write{a="b"}`: true, `read,alerts{a="b"}`: false, `read{a="b"},alerts`: false,
		`alerts,read,write{a="b"}`: false, `read{a="b"},alerts,write{c="d"}`: false,
		"read": false, "read,silence": false, "read,alerts": false, `write{a="b"},read`: false, "admin": false,
	} {
		tokens := NewTokens()
		err := tokens.Replace([]byte("team " + scopes + " a-token-of-team"))
		c, _ := tokens.Find("a-token-of-team", nil)
		if p := c.Permission(); err != nil || p.Reads.HidesAlerts() != wantHidden || p.Writes.HidesAlerts() {
			t.Errorf("%s: %v, reads %v and writes %v, want alerts hidden from reads=%v",
				scopes, err, p.Reads, p.Writes, wantHidden)
		}
	}
}
