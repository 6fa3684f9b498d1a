package duck

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// DuckDB rounds a string to the type of its neighbour, so 1 - '0.15' is 1. Where it would do that to a parameter, the
// steps of this file make the parameter a number.

const (
	adviceFullValue = "cast it with ::DOUBLE, or with enough decimals, as in ::DECIMAL(18,8)"

	messageRoundedText = "a parameter with a fraction is passed on as text, and then rounded to an integer or a " +
		"DECIMAL; " + adviceFullValue
	messageUnknownRounding = "this statement cannot be analyzed, and may round a parameter; if that is a number, " +
		adviceFullValue
)

// widenFractions makes numbers of the parameters that DuckDB would round in some parts of a statement: the statement
// itself, or expressions that need no table. It returns the tree of the statement to run, and sets its SQL.
func (r *run) widenFractions(parsed node, parts ...node) (node, error) {
	changed := false
	for _, part := range parts {
		widened, err := r.widenFractionsIn(part)
		if err != nil {
			return nil, err
		}
		changed = changed || widened
	}
	if !changed {
		return parsed, nil
	}
	return r.replace(parsed)
}

func (r *run) widenFractionsIn(part node) (changed bool, err error) {
	uses := r.fractions.usesIn(part)
	uses = slices.DeleteFunc(uses, func(u *fractionUse) bool { return u.form != asInteger && !u.isText() })
	if len(uses) == 0 {
		return false, nil
	}
	isValid := r.findRounding(part, slices.DeleteFunc(slices.Clone(uses), (*fractionUse).isInteger)) == nil
	if isValid && part[keyStatements] != nil {
		r.fractions.checkedSQL = r.sql
	}
	uses = slices.DeleteFunc(uses, func(u *fractionUse) bool { return !u.isRounded && !u.isInteger() })
	for _, u := range uses {
		if err := r.widen(u); err != nil {
			return false, err
		}
	}
	if len(uses) == 0 || !isValid { // the translation of PostgreSQL's overloads may still make it valid
		return len(uses) > 0, nil
	}
	return true, r.checkWidened(part, slices.DeleteFunc(uses, func(u *fractionUse) bool { return u.cast != nil }))
}

// The widths of the decimals that replace a parameter. Products of narrower ones overflow at 18 digits.
const decimalWidthMin, decimalWidthMax = 19, 38

// widen gives a parameter the type of a number in JSON, or a DECIMAL if that would lose some of its digits.
func (r *run) widen(u *fractionUse) error {
	sql := r.literalSQL(statement.Parameter{Type: statement.Decimal, Text: u.text})
	nearest, _ := strconv.ParseFloat(u.Digits+"e-"+strconv.Itoa(u.Decimals), 64)
	if kept, _ := pgsql.ParseFraction(strconv.FormatFloat(nearest, 'e', -1, 64)); kept != u.Fraction {
		width := max(len(u.Digits), u.Decimals, decimalWidthMin)
		if width > decimalWidthMax {
			return u.rejection()
		}
		sql = fmt.Sprintf("%s::DECIMAL(%d, %d)", quoteString(u.text), width, u.Decimals)
	}
	number, err := r.renderer.parseExpression(sql)
	if err != nil {
		return err
	}
	number[position] = u.literal.text(position)
	u.literal.replaceWith(number)
	return nil
}

// checkWidened rejects a statement that takes only an integer in the place of a parameter, or rounds a number too.
func (r *run) checkWidened(part node, uses []*fractionUse) error {
	if len(uses) == 0 {
		return nil
	}
	if r.findRounding(part, uses) != nil {
		return uses[0].rejection()
	}
	for _, u := range uses {
		if u.isRounded || (u.isEvaluated && !u.isOperand) { // as in LIMIT, whose cast no plan shows
			return u.rejection()
		}
	}
	return nil
}

// rejectRoundedFractions rejects the parameters that are rounded since later steps have changed types. Those steps
// rely on these types, so it is too late to widen them.
func (r *run) rejectRoundedFractions(parsed node) error {
	if r.sql == r.fractions.checkedSQL {
		return nil
	}
	uses := slices.DeleteFunc(r.fractions.usesIn(parsed), func(u *fractionUse) bool { return !u.isText() })
	if len(uses) > 0 && r.findRounding(parsed, uses) != nil {
		r.reject(messageUnknownRounding)
	}
	for _, u := range uses {
		if u.isRounded {
			return u.rejection()
		}
	}
	return nil
}

func (u *fractionUse) rejection() error {
	return at(fault.Newf(fault.Invalid, CodeInvalid, "the parameter %.40q would be rounded here; pass a whole "+
		"number as a count or a position, and in a calculation cast all operands with ::DOUBLE", u.text),
		u.literal.text(position))
}
