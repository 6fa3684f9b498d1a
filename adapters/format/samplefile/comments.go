package samplefile

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/domain/guess"
)

// isHashed reports whether a row begins with a # outside quotes.
func (r row) isHashed() bool { return !r.quoted && strings.HasPrefix(r.cells[0], "#") }

// orderName matches names such as #1001, #1001A and #1-1001, but not #2nd floor, #10.0.0.7 or #2025-01-01, which are
// notes or rows that are commented out.
var orderName = regexp.MustCompile(`^#\d+(-[\dA-Z]+|[A-Z]+)?$`)

// serialCell matches numbers, times and codes such as 1002, 1-1002A and 28FF01, but not names such as 3M Europe.
var serialCell = regexp.MustCompile(`^[\dA-Za-f.,:/-]+$`)

// isNumbered reports whether the first cell of a row is a name such as #1001.
func (r row) isNumbered() bool {
	return r.isHashed() && orderName.MatchString(strings.TrimSpace(r.cells[0]))
}

// isComment reports whether a row is a comment, as far as that shows before the header is known.
func (r row) isComment() bool {
	return r.isHashed() && (!r.isNumbered() || !isData(r.cells[1:], isTime))
}

// hasTimeAfterFirst reports whether a cell other than the first has a time.
func (r row) hasTimeAfterFirst() bool {
	return slices.ContainsFunc(r.cells[1:], func(cell string) bool { return isLooseTime(strings.TrimSpace(cell)) })
}

// commentRule tells the comments below a header from the rows whose first cell begins with #, such as the order #1001.
// People also comment rows out, so such a row is data only if the table shows that the # belongs to the cell.
type commentRule struct {
	width        int  // of the header
	annotated    bool // InfluxDB's first column has nothing but annotations
	beginsWithID bool // an event ID may be any string
	hasPlain     bool // some rows have no #
	hasNumbers   bool // some rows begin like 1002, so #1001 may be one of them, commented out
	isOff        bool // the user says that all are rows
}

// newCommentRule inspects the rows below the header.
func newCommentRule(l layout, rows []row, o Options) commentRule {
	id, _ := idColumnOf(l.header, o) // tableOf reports the error
	rule := commentRule{width: len(l.header), annotated: l.annotated, beginsWithID: id == 0, isOff: o.NoComments}
	for _, r := range rows {
		first := strings.TrimSpace(r.cells[0])
		if strings.HasPrefix(first, "#") {
			continue
		}
		beginsWithDigit := first != "" && isDigit(first[0])
		rule.hasNumbers = rule.hasNumbers || (beginsWithDigit && serialCell.MatchString(first))
		// A total has no time.
		rule.hasPlain = rule.hasPlain || beginsWithDigit || isLooseTime(first) || r.hasTimeAfterFirst()
	}
	return rule
}

func (c commentRule) isComment(r row) bool {
	switch {
	case !r.isHashed():
		return false
	case c.annotated || len(r.cells) == 1:
		return true
	case c.beginsWithID || c.isOff:
		return false
	case isGap(strings.TrimSpace(r.cells[0])): // a spreadsheet's #N/A
		return !r.hasTimeAfterFirst()
	case r.isNumbered():
		return c.hasNumbers || !c.fits(r)
	}
	return c.hasPlain || strings.HasPrefix(r.cells[0], "# ") || !r.hasTimeAfterFirst()
}

// fits reports whether a row looks like data. Its time may be wrong, or in a form that only an option explains.
func (c commentRule) fits(r row) bool {
	hasNumber := func(cell string) bool { return isNumber(strings.TrimSpace(cell)) }
	return r.hasTimeAfterFirst() || (len(r.cells) >= c.width && slices.ContainsFunc(r.cells[1:], hasNumber))
}

// checkComment stops at a comment that may be a row whose first cell begins with #, such as an order or a channel.
func (t *table) checkComment(r row) error {
	isRow := len(r.cells) >= t.comments.width && !strings.HasPrefix(r.cells[0], "# ") && isData(r.cells[1:], isTime)
	if !isRow || t.annotated || t.options.SkipText || t.columns.times[0] == 0 {
		return nil
	}
	return doubt([]guess.Choice{
		guess.NewChoice("if such lines are rows", "no-comments", "true"),
		guess.NewChoice("if they are comments", "skip-text", "true"),
	}, "line ", strconv.Itoa(t.rows.first), " begins with ", quote(r.cells[0]), ", and may be a row or a comment")
}
