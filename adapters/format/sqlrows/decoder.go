package sqlrows

import (
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// RowBytesMax bounds an encoded row, and so the memory of a Decoder.
const RowBytesMax = 4 << 20

// ErrRowTooLarge is returned for a row that exceeds RowBytesMax.
var ErrRowTooLarge = fault.Newf(fault.Unprocessable, statement.ErrTooLarge.Code(),
	"a row of the result has more than %d bytes; return more rows with smaller values", RowBytesMax)

var errMalformed = errors.New("the result of the statement is malformed")

// Receiver receives a result. Its errors are returned by Decoder.Write.
type Receiver interface {
	// Describe is called once, before the rows.
	Describe(description statement.Description) error
	// Row receives a value for each column, of the width of its type. They are valid until it returns.
	Row(values []Value) error
}

// Decoder decodes a result that is written to it in pieces of any size. It does not trust its input, which comes from a
// sandbox.
type Decoder struct {
	receiver Receiver
	pending  []byte  // an incomplete frame
	widths   []int   // of the columns
	row      []Value // nil before the description
}

// NewDecoder returns a decoder for one result.
func NewDecoder(receiver Receiver) *Decoder { return &Decoder{receiver: receiver} }

// Write implements io.Writer. Do not call it again after an error.
func (d *Decoder) Write(b []byte) (int, error) {
	d.pending = append(d.pending, b...)
	rest := d.pending
	for {
		frame, after, complete := cutFrame(rest)
		var err error
		switch {
		case len(frame) > RowBytesMax, !complete && len(rest) > lengthBytes+RowBytesMax:
			err = ErrRowTooLarge
		case !complete:
			d.pending = append(d.pending[:0], rest...)
			return len(b), nil
		case d.row == nil:
			err = d.decodeDescription(frame)
		default:
			err = d.decodeRow(frame)
		}
		if err != nil {
			return 0, err
		}
		rest = after
	}
}

// Close returns an error if the result has no description, or ends within a row.
func (d *Decoder) Close() error {
	if d.row == nil || len(d.pending) > 0 {
		return errMalformed
	}
	return nil
}

func (d *Decoder) decodeDescription(frame []byte) error {
	var description statement.Description
	if err := json.Unmarshal(frame, &description); err != nil {
		return errors.Join(errMalformed, err)
	}
	for _, t := range description.Parameters {
		if t < statement.Unknown || t&^statement.Array > statement.JSONText {
			return errMalformed
		}
	}
	for _, c := range description.Columns {
		if c.Type <= statement.Unknown || c.Type > statement.JSONText {
			return errMalformed
		}
		d.widths = append(d.widths, Width(c.Type))
	}
	d.row = make([]Value, len(d.widths))
	return d.receiver.Describe(description)
}

func (d *Decoder) decodeRow(frame []byte) error {
	for i, width := range d.widths {
		value, rest, complete := cutFrame(frame)
		if !complete || (value != nil && width > 0 && len(value) != width) {
			return errMalformed
		}
		d.row[i] = value
		frame = rest
	}
	if len(frame) > 0 {
		return errMalformed
	}
	return d.receiver.Row(d.row)
}

// cutFrame returns the content of the first frame of b and what follows it, if b has a complete one.
func cutFrame(b []byte) (content, rest []byte, complete bool) {
	if len(b) < lengthBytes {
		return nil, nil, false
	}
	length := binary.LittleEndian.Uint32(b)
	b = b[lengthBytes:]
	switch {
	case length == nullLength:
		return nil, b, true
	case int(length) > len(b):
		return nil, nil, false
	}
	return b[:length:length], b[length:], true
}
