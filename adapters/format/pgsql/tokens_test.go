package pgsql

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// TestRandomTokens joins tokens with random content and expects them back. Of any prefix it expects the complete ones.
func TestRandomTokens(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Get(t), 0))
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	for range 2000 {
		var sql strings.Builder
		var want []Token
		for range r.IntN(8) {
			content := pick("", "'", `"`, `\`, "é") + pick(";", "--", "/*", "$$", "\n") + pick("", "'", `"`, `\`)
			plain := "'" + strings.ReplaceAll(content, "'", "''") + "'"
			if got := (Token{Text: plain}).Value(); got != content {
				t.Fatalf("Value of %s=%q", plain, got)
			}
			text := pick("Select", "é_1$$", "$1", "::", ";", "(", plain, "$q$"+content+"$q$", "$$;$$",
				`"`+strings.ReplaceAll(content, `"`, `""`)+`"`,
				"E'"+strings.NewReplacer(`\`, `\\`, "'", `\'`).Replace(content)+"'")
			want = append(want, Token{Text: text, Start: sql.Len()})
			sql.WriteString(text + pick(" ", "\n\t", "--';\n", "/* ; /* ' */ */", "/**/"))
		}
		if got := slices.Collect(Tokens(sql.String())); !slices.Equal(got, want) {
			t.Fatalf("Tokens(%q)=%v, want %v", &sql, got, want)
		}
		prefix := sql.String()[:r.IntN(sql.Len()+1)]
		want = slices.DeleteFunc(want, func(token Token) bool { return token.End() > len(prefix) })
		if got := slices.Collect(Tokens(prefix)); len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
			t.Fatalf("Tokens(%q)=%v, want %v first", prefix, got, want)
		}
	}
}
