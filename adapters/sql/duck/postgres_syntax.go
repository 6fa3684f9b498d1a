package duck

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
)

// postgresTypes are the types that DuckDB lacks, or gives less precision if none is specified.
var postgresTypes = map[string]string{
	"numeric": typeNumeric, "decimal": typeNumeric, "float": "DOUBLE", "name": "TEXT", "regproc": "TEXT",
}

// tokenList is the tokens of a statement.
type tokenList []pgsql.Token

// has reports whether the tokens from i on are these.
func (l tokenList) has(i int, texts ...string) bool {
	return i >= 0 && i+len(texts) <= len(l) && slices.EqualFunc(l[i:i+len(texts)], texts, pgsql.Token.Is)
}

// translateSyntax makes the changes to PostgreSQL's SQL that must precede DuckDB's parser, which would reject the
// syntax or lose the distinction. It also returns a map from positions in the result to those in text.
func translateSyntax(text string, tokens tokenList) (sql string, positions map[string]string) {
	characters := charactersOf(text)
	positions = map[string]string{}
	var (
		out      strings.Builder
		written  int   // characters
		brackets []int // the open ones
	)
	for i, token := range tokens {
		switch {
		case token.Is("("):
			brackets = append(brackets, i)
		case token.Is(")") && len(brackets) > 0:
			brackets = brackets[:len(brackets)-1]
		case postgresTypes[strings.ToLower(token.Text)] != "" && tokens.isPlainType(i, brackets):
			token.Text = postgresTypes[strings.ToLower(token.Text)]
		}
		if i > 0 && tokens[i-1].End() < token.Start {
			space := " "
			if strings.Contains(text[tokens[i-1].End():token.Start], "\n") { // which joins two strings
				space = "\n"
			}
			out.WriteString(space)
			written++
		}
		positions[strconv.Itoa(written)] = strconv.Itoa(characters[token.Start])
		out.WriteString(token.Text)
		written += utf8.RuneCountInString(token.Text)
	}
	return out.String(), positions
}

// isPlainType reports whether token i is the type of a cast or a literal, without a precision.
func (l tokenList) isPlainType(i int, brackets []int) bool {
	if l.has(i-1, "AS") && len(brackets) > 0 {
		function := brackets[len(brackets)-1] - 1
		return (l.has(function, "CAST") || l.has(function, "TRY_CAST")) && !l.has(i+1, "(")
	}
	return (l.has(i-1, "::") && !l.has(i+1, "(")) || (i+1 < len(l) && l[i+1].Text[0] == '\'')
}

// withoutCatalogSyntax drops the qualifier pg_catalog, COLLATE default, and the OPERATOR() around an operator.
func withoutCatalogSyntax(all tokenList) (kept tokenList) {
	inOperator := false
	for i := 0; i < len(all); i++ {
		switch {
		case all[i].Value() == "pg_catalog" && all.has(i+1, "."):
			i++
		case all.has(i, "OPERATOR", "(", "pg_catalog"):
			inOperator = true
			i++
		case inOperator && all.has(i, ")"):
			inOperator = false
		case all[i].Value() == "default" && kept.has(len(kept)-1, "COLLATE"):
			kept = kept[:len(kept)-1]
		default:
			kept = append(kept, all[i])
		}
	}
	return kept
}
