package duck

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/format/pgsql"
	"github.com/raftmetrics/raftmetrics/adapters/sql/tree"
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

// widenArguments widens the parameters in the calls that the nodes evaluate, before they do.
func (f *fractions) widenArguments() error {
	f.forms = formsOf(f.parameters)
	return f.widenFractions(f.remoteArguments(f.stmt.Root)...)
}

// widenOthers widens those in the rest of the statement, which can be planned only after these calls.
func (f *fractions) widenOthers() error { return f.widenFractions(f.stmt.Root) }

// widenFractions makes numbers of the parameters that DuckDB would round in some parts of a statement: the statement
// itself, or expressions that need no table.
func (f *fractions) widenFractions(parts ...*tree.Node) error {
	changed := false
	for _, part := range parts {
		widened, err := f.widenFractionsIn(part)
		if err != nil {
			return err
		}
		changed = changed || widened
	}
	if !changed {
		return nil
	}
	return f.stmt.Replace(f.stmt.Root)
}

func (f *fractions) widenFractionsIn(part *tree.Node) (changed bool, err error) {
	uses := f.usesIn(part)
	uses = slices.DeleteFunc(uses, func(u *fractionUse) bool { return u.form != asInteger && !u.isText() })
	if len(uses) == 0 {
		return false, nil
	}
	isValid := f.findRounding(part, slices.DeleteFunc(slices.Clone(uses), (*fractionUse).isInteger)) == nil
	if isValid && part.Is(tree.KindStatement) {
		f.checkedSQL = f.stmt.SQL()
	}
	uses = slices.DeleteFunc(uses, func(u *fractionUse) bool { return !u.isRounded && !u.isInteger() })
	for _, u := range uses {
		if err := f.widen(u); err != nil {
			return false, err
		}
	}
	if len(uses) == 0 || !isValid { // the translation of PostgreSQL's overloads may still make it valid
		return len(uses) > 0, nil
	}
	return true, f.checkWidened(part, slices.DeleteFunc(uses, func(u *fractionUse) bool { return u.cast != nil }))
}

// The widths of the decimals that replace a parameter. Products of narrower ones overflow at 18 digits.
const decimalWidthMin, decimalWidthMax = 19, 38

// widen gives a parameter the type of a number in JSON, or a DECIMAL if that would lose some of its digits.
func (f *fractions) widen(u *fractionUse) error {
	sql := f.stmt.Literal(statement.Parameter{Type: statement.Decimal, Text: u.text})
	nearest, _ := strconv.ParseFloat(u.Digits+"e-"+strconv.Itoa(u.Decimals), 64)
	if kept, _ := pgsql.ParseFraction(strconv.FormatFloat(nearest, 'e', -1, 64)); kept != u.Fraction {
		width := max(len(u.Digits), u.Decimals, decimalWidthMin)
		if width > decimalWidthMax {
			return u.rejection()
		}
		sql = fmt.Sprintf("%s::DECIMAL(%d, %d)", tree.QuoteString(u.text), width, u.Decimals)
	}
	position := u.literal.Position()
	err := f.stmt.ReplaceExpression(u.literal, sql)
	u.literal.SetPosition(position)
	return err
}

// checkWidened rejects a statement that takes only an integer in the place of a parameter, or rounds a number too.
func (f *fractions) checkWidened(part *tree.Node, uses []*fractionUse) error {
	if len(uses) == 0 {
		return nil
	}
	if f.findRounding(part, uses) != nil {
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
func (f *fractions) rejectRoundedFractions() error {
	if f.stmt.SQL() == f.checkedSQL {
		return nil
	}
	uses := slices.DeleteFunc(f.usesIn(f.stmt.Root), func(u *fractionUse) bool { return !u.isText() })
	if len(uses) > 0 && f.findRounding(f.stmt.Root, uses) != nil {
		f.notices.reject(messageUnknownRounding)
	}
	for _, u := range uses {
		if u.isRounded {
			return u.rejection()
		}
	}
	return nil
}

func (u *fractionUse) rejection() error {
	return tree.At(tree.Invalidf("the parameter %.40q would be rounded here; pass a whole "+
		"number as a count or a position, and in a calculation cast all operands with ::DOUBLE", u.text),
		u.literal.Position())
}
