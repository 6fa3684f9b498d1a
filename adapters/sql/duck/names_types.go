package duck

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
)

// literal spells a string, a number or NULL. It returns "" for other values.
func (m *namer) literal(value node) string {
	kind, digits := value.child(keyType), fmt.Sprint(value[keyValue])
	switch id := kind.text(keyID); {
	case value["is_null"] == true:
		return "NULL"
	case id == "VARCHAR":
		return quoteString(digits)
	case value.child(keyValue) != nil: // it has 128 bits
		return ""
	case integerTypes[id]:
		return digits
	case id == "DECIMAL":
		return decimalName(digits, kind.child(keyTypeInfo).number(keyWidth), kind.child(keyTypeInfo).number(keyScale))
	case id == "DOUBLE":
		number, _ := strconv.ParseFloat(digits, 64) // DuckDB has written it
		if size := math.Abs(number); size != 0 && (size < 1e-4 || size >= 1e16) {
			return strconv.FormatFloat(number, 'e', -1, 64)
		}
		whole, fraction, _ := strings.Cut(strconv.FormatFloat(number, 'f', -1, 64), ".")
		return whole + "." + cmp.Or(fraction, "0")
	}
	return ""
}

func decimalName(number string, width, scale int) string {
	if scale <= 0 {
		return number
	}
	digits := strings.TrimPrefix(number, "-")
	sign := number[:len(number)-len(digits)]
	digits = strings.Repeat("0", max(0, min(width, scale+1)-len(digits))) + digits
	return sign + digits[:len(digits)-scale] + "." + digits[len(digits)-scale:]
}

func (m *namer) constant(n node) string {
	value := n.child(keyValue)
	text, kind := fmt.Sprint(value[keyValue]), value.child(keyType)
	switch id := kind.text(keyID); {
	case id == "BOOLEAN" && n.number(keyQueryLocation) >= 0:
		return "CAST('" + text[:1] + "' AS BOOLEAN)"
	case m.style == asReparsed && id == "DOUBLE" && m.renderer.numeric != "":
		return "CAST('" + text + "' AS " + quoteName(m.renderer.numeric) + ")"
	case m.style == asReparsed && (id == "BOOLEAN" || id == "DOUBLE" || isWholeDecimal(value)):
		return "CAST('" + text + "' AS " + m.typeName(kind, asReparsed) + ")"
	case id == "BOOLEAN": // as in IS TRUE
		return text
	case m.literal(value) == "":
		return m.byEngine(n)
	}
	return m.literal(value)
}

func (m *namer) cast(n node) string {
	s, to := m.style, n.child(keyCastType)
	isImplied := n.number(keyQueryLocation) < 0 || (n[writtenAsCall] == true && n.child(keyChild)[spanKey] == nil)
	if s == asWritten && isImplied { // as in INTERVAL 1 DAY
		s = asRendered
	}
	name := m.typeName(to, s)
	if s == asWritten {
		name = cmp.Or(typeAsWritten(to.text(keyID), writtenType(m.text, n)), name)
	}
	name = "CAST(" + m.name(n.child(keyChild)) + " AS " + name + ")"
	if n[keyTryCast] == true {
		return "TRY_" + name
	}
	return name
}

// unquotedTypes are those that no style puts in quotes.
var unquotedTypes = setOf("SMALLINT INTEGER BIGINT FLOAT VARCHAR BOOLEAN TIME TIMESTAMP INTERVAL BIT")

func (m *namer) typeName(kind node, s style) string {
	id, details := strings.Replace(kind.text(keyID), "_SEC", "_S", 1), kind.child(keyTypeInfo)
	element := details.child("child_type")
	fields := func(of node, spell func(field node) string) string {
		return id + "(" + joined(nodes(of.list("child_types")), spell) + ")"
	}
	switch user := userTypeOf(kind); {
	case user.name != "":
		return m.userTypeName(user)
	case id == "LIST":
		return m.typeName(element, s) + "[]"
	case id == "ARRAY":
		return fmt.Sprintf("%s[%d]", m.typeName(element, s), details.number("size"))
	case id == "MAP":
		return fields(element.child(keyTypeInfo), func(f node) string { return m.typeName(f.child("second"), s) })
	case id == "STRUCT":
		return fields(details, func(f node) string {
			return identifier(f["first"]) + " " + m.typeName(f.child("second"), s)
		})
	case id == "ENUM":
		return `"ENUM"(` + joined(
			details.list("values"),
			func(v any) string { return quoteString(fmt.Sprint(v)) },
		) + ")"
	case id == "DECIMAL" && s == asRendered:
		return fmt.Sprintf("DECIMAL(%d,%d)", details.number(keyWidth), details.number(keyScale))
	case id == "DECIMAL":
		return fmt.Sprintf("DECIMAL(%d, %d)", details.number(keyWidth), details.number(keyScale))
	case id == "BIT" && s == asReparsed:
		return "BIT(1)"
	case s == asRendered, unquotedTypes[id]:
		return id
	}
	return quoteName(id)
}

func (m *namer) userTypeName(t userType) string {
	if t.name == typeRoundedInstant {
		return typeInstant
	}
	name := quoteName(t.name)
	if len(t.modifiers) == 0 {
		return name
	}
	return name + "(" + joined(t.modifiers, m.name) + ")"
}

// writtenType returns the tokens of a cast from its type on.
func writtenType(text string, cast node) (tokens tokenList) {
	at := cast.number(keyQueryLocation)
	if at < 0 || at >= len(text) {
		return nil
	}
	const tokensMax = 8
	depth, inType := 0, !beginsWith(text, at, "cast") && !beginsWith(text, at, "try_cast")
	for token := range pgsql.Tokens(text[at:]) {
		switch {
		case len(tokens) == tokensMax:
			return tokens
		case inType && (len(tokens) > 0 || !token.Is("::")):
			tokens = append(tokens, token)
		case token.Is("("):
			depth++
		case token.Is(")"):
			depth--
		case token.Is("AS") && depth == 1:
			inType = true
		}
	}
	return tokens
}

// typeAsWritten returns the name of a type with the modifiers that its tree lacks, or "" if that has all.
func typeAsWritten(id string, tokens tokenList) string {
	if tokens.has(1, "varying") {
		tokens = tokens[1:]
	}
	var modifier string
	if tokens.has(1, "(") && tokens.has(3, ")") {
		modifier = "(" + tokens[2].Text + ")"
	}
	isFixed := tokens.has(0, "char") || tokens.has(0, "character") || tokens.has(0, "bit")
	switch {
	case id == "DECIMAL" && (modifier != "" || !tokens.has(1, "(")):
		return id + modifier
	case (id == "VARCHAR" || id == "BIT") && isFixed:
		return id + cmp.Or(modifier, "(1)")
	case id == "VARCHAR":
		return id + modifier
	case strings.HasPrefix(id, "TIMESTAMP") && modifier != "":
		return "TIMESTAMP" + modifier
	}
	return ""
}
