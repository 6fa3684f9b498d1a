package wire

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"io"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
)

// A statement can compute requests of any size, so the node reads their lengths first:
//
//	length of the fields (8 bytes) | length of the query (8 bytes) | the fields, in gob | the query
//
// The query has the higher limit, because decoded lists are many times as large as their encoding.
const (
	// QueryBytesMax bounds the query of a table function. It fits a filter with metric.MatcherValuesMax long values.
	QueryBytesMax = 16 << 20
	// FieldsBytesMax bounds the rest of a request, most of which are the values that WHERE compares tags with.
	FieldsBytesMax = 2 * statement.ParameterBytesMax
	// ColumnsMax bounds Request.Columns.
	ColumnsMax = statement.TablesMax
)

// Errors for requests over these limits.
var (
	ErrQueryTooLong = fault.Newf(fault.Invalid, "invalid_argument",
		"the arguments of aggregate() or promql() exceed %d MiB; pass fewer or shorter values", QueryBytesMax>>20)
	ErrFieldsTooLong = fault.Newf(fault.Invalid, "invalid_argument",
		"the conditions on the tags of a table exceed %d MiB; compare with fewer or shorter values", FieldsBytesMax>>20)
)

type requestHeader struct{ FieldsBytes, QueryBytes uint64 }

// RequestWriter sends the requests of a process. It is not safe for concurrent use.
type RequestWriter struct {
	to      *bufio.Writer
	fields  bytes.Buffer
	encoder *gob.Encoder
}

// NewRequestWriter returns a writer to the node.
func NewRequestWriter(to io.Writer) *RequestWriter {
	w := &RequestWriter{to: bufio.NewWriterSize(to, bufferBytes)}
	w.encoder = gob.NewEncoder(&w.fields)
	return w
}

// Send sends a request and flushes it.
func (w *RequestWriter) Send(request Request) error {
	query := request.swapQuery("")
	defer request.swapQuery(query)
	if err := w.encoder.Encode(request); err != nil {
		return err
	}
	header := requestHeader{FieldsBytes: uint64(w.fields.Len()), QueryBytes: uint64(len(query))}
	_ = binary.Write(w.to, binary.LittleEndian, header) // Flush returns the first error
	_, _ = w.fields.WriteTo(w.to)
	_, _ = w.to.WriteString(query)
	return w.to.Flush()
}

// RequestReader receives the requests of a process. It is not safe for concurrent use.
type RequestReader struct {
	from    *bufio.Reader
	fields  bytes.Reader
	decoder *gob.Decoder
}

// NewRequestReader returns a reader from a process.
func NewRequestReader(from io.Reader) *RequestReader {
	r := &RequestReader{from: bufio.NewReaderSize(from, bufferBytes)}
	r.decoder = gob.NewDecoder(&r.fields)
	return r
}

// Receive reads a request. It returns Invalid for one that is too long. The reader is unusable after any error.
func (r *RequestReader) Receive() (request Request, err error) {
	var header requestHeader
	switch err := binary.Read(r.from, binary.LittleEndian, &header); {
	case err != nil:
		return request, err
	case header.FieldsBytes > FieldsBytesMax:
		return request, ErrFieldsTooLong
	case header.QueryBytes > QueryBytesMax:
		return request, ErrQueryTooLong
	}
	content := make([]byte, header.FieldsBytes+header.QueryBytes)
	if _, err := io.ReadFull(r.from, content); err != nil {
		return request, err
	}
	r.fields.Reset(content[:header.FieldsBytes])
	defer r.fields.Reset(nil)
	err = r.decoder.Decode(&request)
	request.swapQuery(string(content[header.FieldsBytes:]))
	return request, err
}

// swapQuery replaces the query of a request for a table function.
func (r *Request) swapQuery(query string) (old string) {
	switch {
	case r.PromQL != nil:
		old, r.PromQL.Text = r.PromQL.Text, query
	case r.AggregateTable != nil:
		old, r.AggregateTable.Query = r.AggregateTable.Query, query
	}
	return old
}
