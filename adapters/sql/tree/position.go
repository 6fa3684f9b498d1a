package tree

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Position counts the characters of a statement from 1. 0 stands for none.
type Position int

// Positions maps those of some SQL to those of the text from which it was made.
type Positions map[Position]Position

// PositionsOf returns the position of each byte of text at which a character begins.
func PositionsOf(text string) []Position {
	positions := slices.Repeat([]Position{1}, len(text))
	var next Position
	for at := range text {
		next++
		positions[at] = next
	}
	return positions
}

// PositionAt converts a byte offset that DuckDB has reported for text. It returns 0 for anything else.
func PositionAt(text, offset string) Position {
	bytes, err := strconv.Atoi(offset)
	if err != nil || bytes < 0 {
		return 0
	}
	return length(text[:min(bytes, len(text))]) + 1
}

func length(text string) Position { return Position(utf8.RuneCountInString(text)) }

// locate sets the positions in the tree of text.
func locate(root *Node, text string) {
	positions := PositionsOf(text)
	root.Walk(func(n *Node) {
		if n.offset >= 0 && n.offset < len(positions) {
			n.position = positions[n.offset]
		}
	})
}

const (
	// CodeInvalid is the error code for invalid statements.
	CodeInvalid = "invalid_statement"
	// DetailPosition is the error detail with the Position in the statement, as an int.
	DetailPosition = "position"
)

// Invalid returns the error for an invalid statement.
func Invalid(message string) *fault.Error { return fault.New(fault.Invalid, CodeInvalid, message) }

// Invalidf is Invalid with a format.
func Invalidf(format string, arguments ...any) *fault.Error {
	return fault.Newf(fault.Invalid, CodeInvalid, format, arguments...)
}

// At adds a position in the statement to an error.
func At(e *fault.Error, p Position) *fault.Error {
	if p == 0 {
		return e
	}
	return e.WithDetail(DetailPosition, int(p))
}

// PositionOf returns the position of an error in the statement, or 0.
func PositionOf(e *fault.Error) int {
	for _, d := range e.Details() {
		if n, is := d.Value.(int); is && d.Name == DetailPosition {
			return n
		}
	}
	return 0
}

// span is where DuckDB has an expression in the text. An offset identifies an expression, by which it is found in a
// plan. But DuckDB gives most operators the offset of their first operand, and none to the inner ones of a chain such
// as a * b * c, or to the string of DATE '…'.
type span struct {
	start  int // -1 if plans do not locate it
	inside int // an offset in it that lies beyond its first operand
}

// separateOffsets gives each expression in n an offset of its own, and returns the least one that DuckDB gave to any.
func separateOffsets(text string, n *Node) (least int) {
	var starts []int // of the operands
	n.Each(func(operand *Node) {
		if start := separateOffsets(text, operand); start < math.MaxInt {
			starts = append(starts, start)
		}
	})
	slices.Sort(starts)
	least = append(starts, math.MaxInt)[0]
	own, literal := n.offset, n.Operand()
	isChained := own < 0 && (Peek[Call](n).IsOperator || IsAtTimeZone(n))
	switch {
	case !n.isExpression:
		return least
	case (own == least || isChained) && len(starts) > 1 && starts[1] > least && starts[1] < len(text):
		n.span = &span{start: own, inside: starts[1]}
		n.offset = len(strings.TrimRight(text[:starts[1]], " \t\r\n(")) - 1 // the end of the operator
	case own == least && n.op == OpNot: // NOT IN, NOT BETWEEN and !~
		n.span, n.offset = &span{start: own, inside: n.Arg(0).Offset()}, -1
	case own >= 0 && literal.Is(KindConstant) && literal.offset < 0:
		literal.span, literal.offset = &span{start: -1}, own+1
	}
	if own < 0 {
		return least
	}
	return min(own, least)
}

// StartOf returns the offset at which DuckDB reports an error in an expression.
func StartOf(n *Node) int {
	if n.span != nil {
		return n.span.start
	}
	return n.offset
}

// IsUnlocated reports whether an expression has an offset that a plan of its own SQL would lack.
func IsUnlocated(n *Node) bool { return n.span != nil && n.span.start < 0 }
