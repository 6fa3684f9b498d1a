package pgdialect

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
)

// postgresTypes are the types that DuckDB lacks, or gives less precision if none is specified.
var postgresTypes = map[string]string{
	"numeric": typeNumeric, "decimal": typeNumeric, "float": "DOUBLE", "name": "TEXT", "jsonb": "JSON",
}

// typeLimitedText stands for varchar(n) and char(n), whose length DuckDB's parser drops.
const typeLimitedText = "PG_VARCHAR"

// typeRoundedInstant stands for timestamptz(0), which DuckDB's parser rejects.
const typeRoundedInstant = "PG_TIMESTAMPTZ"

// operatorOverlaps replaces OVERLAPS, which DuckDB's parser lacks.
const operatorOverlaps = "@&"

// Placeholders for the JSON operators that DuckDB's parser would misread or reject. It parses these as calls of a
// function with the operator's name.
const (
	// placeholderArrow replaces the - of ->>, since for DuckDB a AND j ->> k is (a AND j) ->> k. markOperands restores
	// the operator after parsing.
	placeholderArrow = "@-"
	// placeholderHash replaces the # of #> and #>>.
	placeholderHash = "@@"

	operatorFieldText = placeholderArrow + ">>"

	// These are macros in library/json.sql.
	operatorPath     = placeholderHash + ">"
	operatorPathText = placeholderHash + ">>"
	operatorHasKey   = "@@@" // replaces ?
)

var (
	roundedInstant = strings.Fields("timestamp ( 0 ) with time zone")
	limitedTypes   = tree.SetOf("varchar char character bpchar")
	// bareAliases are keywords before which only DuckDB requires AS.
	bareAliases = tree.SetOf(
		`value name time timestamp label type key position share range rows first last level percent
		start current next data text index`,
	)
)

// tokenList is the tokens of a statement.
type tokenList []pgsql.Token

// has reports whether the tokens from i on are these.
func (l tokenList) has(i int, texts ...string) bool {
	return i >= 0 && i+len(texts) <= len(l) && slices.EqualFunc(l[i:i+len(texts)], texts, pgsql.Token.Is)
}

// translateSyntax makes the changes to PostgreSQL's SQL that must precede DuckDB's parser, which would reject the
// syntax or lose the distinction. It also returns a map from positions in the result to those in text.
func translateSyntax(text string, tokens tokenList) (sql string, positions tree.Positions) {
	characters := tree.PositionsOf(text)
	positions = tree.Positions{}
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
		default:
			token.Text = tokens.translate(i, brackets)
		}
		if i > 0 && tokens[i-1].End() < token.Start {
			space := " "
			if strings.Contains(text[tokens[i-1].End():token.Start], "\n") { // which joins two strings
				space = "\n"
			}
			out.WriteString(space)
			written++
		}
		positions[tree.Position(written+1)] = characters[token.Start]
		out.WriteString(token.Text)
		written += utf8.RuneCountInString(token.Text)
	}
	return out.String(), positions
}

// translate returns the replacement of token i, which is inside these brackets.
func (l tokenList) translate(i int, brackets []int) string {
	switch word, opens := strings.ToLower(l[i].Text), l.has(i+1, "("); {
	case postgresTypes[word] != "" && !opens && l.isType(i, brackets):
		return postgresTypes[word]
	case limitedTypes[word] && opens && l.isType(i, brackets) && !l.has(i+4, "["):
		return typeLimitedText
	case (word == "timestamptz" && l.has(i+1, "(", "0", ")")) || l.has(i, roundedInstant...):
		return typeRoundedInstant
	case l.has(i-4, roundedInstant...), l.has(i-5, roundedInstant...), l.has(i-6, roundedInstant...):
		return ""
	case word == "overlaps" && opens && l.has(i-1, ")"):
		return " " + operatorOverlaps
	case opens && (word == "to_jsonb" || strings.HasPrefix(word, "jsonb_")) && !IsMacro(word):
		return strings.Replace(word, "jsonb", "json", 1)
	case (word == "any" || word == "all") && !l.has(i-2, "!") &&
		(l.has(i-1, "LIKE") || l.has(i-1, "ILIKE") || l.has(i-1, "~")):
		return "pg_" + word
	case l.has(i-2, "SIMILAR", "TO"):
		return " pg_similar(" + l[i].Text + ")"
	case l.has(i, "-", ">", ">") && !l.hasArrow():
		return placeholderArrow
	case word == "?" && i+1 < len(l) && l[i+1].Text[0] == '\'':
		return operatorHasKey
	case l.has(i, "#", ">"):
		return placeholderHash
	case bareAliases[word] && l.has(i-1, ")") && (l.has(i+1, ",") || l.has(i+1, "FROM")):
		return tree.QuoteName(l[i].Text)
	}
	return l[i].Text
}

// hasArrow reports whether a statement has ->, which may be a lambda and so keeps DuckDB's precedence.
func (l tokenList) hasArrow() bool {
	for i := range l {
		if l.has(i, "-", ">") && !l.has(i+2, ">") {
			return true
		}
	}
	return false
}

// unsupported returns a hint for syntax that DuckDB would misread or reject without one, or "".
func (l tokenList) unsupported() string {
	for i, token := range l {
		switch {
		case l.has(i-2, "SIMILAR", "TO") &&
			(!strings.ContainsAny(token.Text[:1], "'$") || l.has(i+1, "|") || l.has(i+1, "ESCAPE")):
			return "SIMILAR TO takes only a plain string; use LIKE or ~"
		case l.has(i, "BETWEEN", "SYMMETRIC"):
			return "BETWEEN SYMMETRIC is not supported; use least and greatest"
		case l.has(i, "ROWS", "WITH", "TIES"), l.has(i, "ROW", "WITH", "TIES"):
			return "WITH TIES is not supported; filter by rank()"
		}
	}
	return ""
}

// isType reports whether token i is the type of a cast or a literal.
func (l tokenList) isType(i int, brackets []int) bool {
	if l.has(i-1, "AS") && len(brackets) > 0 {
		function := brackets[len(brackets)-1] - 1
		return l.has(function, "CAST") || l.has(function, "TRY_CAST")
	}
	return l.has(i-1, "::") || (i+1 < len(l) && l[i+1].Text[0] == '\'')
}

// withoutCatalogSyntax drops the qualifier pg_catalog, COLLATE default, VARYING, and the OPERATOR() around an operator.
func withoutCatalogSyntax(all tokenList) (kept tokenList) {
	inOperator := false
	for i := 0; i < len(all); i++ {
		switch {
		case all[i].Value() == "pg_catalog" && all.has(i+1, "."):
			i++
		case all.has(i, "OPERATOR", "(", "pg_catalog"):
			inOperator = true
			i++
		case all.has(i-1, "character", "varying"):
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
