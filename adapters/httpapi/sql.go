package httpapi

import (
	"io"
	"mime"
	"net/http"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// postSQL runs the SELECT statement in the body, in which every metric is a table, and serves its result.
func (s *Server) postSQL(x *response.Exchange, r *http.Request, _ map[string]string) (err error) {
	p, err := params.Parse(r, "format", "level", "freshness", "timeout")
	if err != nil {
		return err
	}
	form, err := resultFormatOf(p, r)
	if err != nil {
		return err
	}
	req := inbound.StatementRequest{}
	if req.Requirement, err = p.Requirement(); err != nil {
		return err
	}
	if req.Statement, err = s.readStatement(x, r, form.format); err != nil {
		return err
	}
	x.Statement = req.Statement.Text()
	ctx, end, err := s.beginRead(x, r, p, req.Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	return x.Stream(ctx, r, form.contentType, response.ShortBytes, func(t *response.Encoder) {
		x.SamplesRead, err = s.ports.Statements.RunStatement(ctx, req, t)
		t.Finish(err)
	})
}

// readStatement reads the body.
func (s *Server) readStatement(
	x *response.Exchange, r *http.Request, format statement.Format,
) (none statement.Statement, err error) {
	if given := r.Header.Get("Content-Type"); given != "" {
		switch media, _, _ := mime.ParseMediaType(given); media {
		case "text/plain", "application/sql", "application/x-www-form-urlencoded": // curl -d sends the last one
		default:
			return none, fault.Newf(fault.Unsupported, "unsupported_media_type",
				"cannot read Content-Type %.100q; send the statement as application/sql or text/plain", given)
		}
	}
	if compressed, err := admission.IsGzip(r.Header); err != nil || compressed {
		return none, fault.New(fault.Unsupported, "unsupported_encoding",
			"cannot read a compressed statement; send it as it is")
	}
	body, done := s.bodies.SmallBody(x, r, statement.TextBytesMax+1) // one more, so that New sees that it is too long
	defer done()
	text, err := io.ReadAll(body)
	if err != nil && len(text) <= statement.TextBytesMax {
		return none, admission.ReadFault(err)
	}
	return statement.New(string(text), format)
}

// resultFormat is an output format of SQL results.
type resultFormat struct {
	name, media, contentType string
	format                   statement.Format
}

const (
	contentTypeArrow = "application/vnd.apache.arrow.stream"
)

var resultFormats = []resultFormat{
	{"json", response.ContentTypeJSON, response.ContentTypeJSON, statement.JSON},
	{"csv", "text/csv", contentTypeCSV, statement.CSV},
	{"parquet", response.ContentTypeParquet, response.ContentTypeParquet, statement.Parquet},
	{"arrow", contentTypeArrow, contentTypeArrow, statement.Arrow},
}

// resultFormatOf returns the format selected by the format parameter, or else by the Accept header. The default is
// JSON.
func resultFormatOf(p params.Params, r *http.Request) (resultFormat, error) {
	name, given := p.Get("format")
	accepted := r.Header.Get("Accept")
	for _, f := range resultFormats {
		if f.name == name || !given && strings.Contains(accepted, f.media) {
			return f, nil
		}
	}
	if given {
		return resultFormat{}, fault.Field("format", "is unknown", "json, csv, parquet or arrow")
	}
	return resultFormats[0], nil
}
