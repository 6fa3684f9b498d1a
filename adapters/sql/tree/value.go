package tree

import "fmt"

// TypeInstant is the ID of TIMESTAMPTZ.
const TypeInstant = "TIMESTAMP WITH TIME ZONE"

// PlainTimestamps are timestamp and its variants with a precision.
var PlainTimestamps = []string{"TIMESTAMP", "TIMESTAMP_S", "TIMESTAMP_SEC", "TIMESTAMP_MS"}

// IntegerTypes lacks HUGEINT, the type of a sum or an extract, which clients see as numeric.
var IntegerTypes = SetOf("TINYINT SMALLINT INTEGER BIGINT UTINYINT USMALLINT UINTEGER INTEGER_LITERAL")

// Type is a type of SQL, in a syntax tree or a plan. The zero value stands for none.
type Type struct{ written object }

// PlainType returns the type with an ID that needs no details.
func PlainType(id string) Type { return Type{object{"id": id}} }

func (t Type) details() object { return t.written.child("type_info") }

// ID returns DuckDB's name for the type without its details, such as DECIMAL or LIST.
func (t Type) ID() string { return t.written.text("id") }

// Alias returns the name under which a plan knows a type that was created, such as JSON.
func (t Type) Alias() string { return t.details().text("alias") }

// UserName returns the name of a type that only the binder knows, such as JSON or one of PostgreSQL's dialect.
func (t Type) UserName() string { return t.details().child("expr").text("type_name") }

// UserModifier returns the n of such a type that is written as name(n), or -1.
func (t Type) UserModifier() int {
	return t.details().child("expr").first("children").child("value").number("value")
}

// Child returns the type of the elements of a list or an array.
func (t Type) Child() Type { return Type{t.details().child("child_type")} }

func (t Type) hasElements() bool { return t.ID() == "LIST" || t.ID() == "ARRAY" }

// Element returns the innermost type of a list or an array, and any other type itself.
func (t Type) Element() Type {
	for t.hasElements() {
		t = t.Child()
	}
	return t
}

// WithElement returns the type that has another Element.
func (t Type) WithElement(element Type) Type {
	if !t.hasElements() {
		return element
	}
	details := t.details().with("child_type", map[string]any(t.Child().WithElement(element).written))
	return Type{t.written.with("type_info", map[string]any(details))}
}

// Scale returns the decimals that a type or its elements keep, if they are integers or decimals.
func (t Type) Scale() (scale int, isExact bool) {
	switch t = t.Element(); t.ID() {
	case "DECIMAL":
		return max(0, t.details().number("scale")), true
	case "UBIGINT", "HUGEINT", "UHUGEINT", "BIGNUM":
		return 0, true
	}
	return 0, IntegerTypes[t.ID()]
}

// ScalarSQL returns the SQL for a type of a plan, or "" for strings and nested types.
func (t Type) ScalarSQL() string {
	switch id, details := t.ID(), t.details(); {
	case id == "DECIMAL":
		return fmt.Sprintf("DECIMAL(%d, %d)", details.number("width"), details.number("scale"))
	case id == "TIMESTAMP_SEC":
		return "TIMESTAMP_S"
	case id == "VARCHAR", id == "NULL", details != nil:
		return ""
	default:
		return id
	}
}

// Value is a constant, in a syntax tree or a plan. It never changes, and its methods accept nil.
type Value struct{ written object }

func (v *Value) object() object {
	if v == nil {
		return nil
	}
	return v.written
}

// Type returns its type.
func (v *Value) Type() Type { return Type{v.object().child("type")} }

// Text returns a string, or else "".
func (v *Value) Text() string { return v.object().text("value") }

// IsText reports whether it is a string.
func (v *Value) IsText() bool {
	_, is := v.object()["value"].(string)
	return is
}

// Texts returns the strings in a value of any type, such as a list.
func (v *Value) Texts() (texts []string) {
	v.object().walk(func(o object) {
		if text := o.text("value"); text != "" {
			texts = append(texts, text)
		}
	})
	return texts
}

// Int returns an integer, the digits of a decimal, or a time in the unit of its type, or else -1.
func (v *Value) Int() int { return v.object().number("value") }

// String returns the digits of a number, and some spelling of anything else.
func (v *Value) String() string { return fmt.Sprint(v.object()["value"]) }

// Interval returns the parts of an interval.
func (v *Value) Interval() (months, days, micros int, is bool) {
	parts := v.object().child("value")
	is = v.Type().ID() == "INTERVAL" && parts != nil
	return parts.number("months"), parts.number("days"), parts.number("micros"), is
}
