package data

import (
	"io"
	"mime"
	"net/http"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/domain/query/statement"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// getSQL runs the statement in the parameter q, for tools that take only a URL. Its default format is CSV.
func (a *API) getSQL(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, "q", "param"+params.Repeatable, "format", "level", "freshness", "timeout")
	if err != nil {
		return err
	}
	form, err := resultFormatOf(p, "text/csv") // the user of such a tool does not choose its Accept header
	if err != nil {
		return err
	}
	text, given := p.Get("q")
	if !given {
		return fault.Field("q", "is missing", "a SELECT statement")
	}
	return a.serveSQL(x, r, p, withURLParameters(text, p), form)
}

// postSQL runs the statement in the body.
func (a *API) postSQL(x *response.Exchange, r *http.Request, _ map[string]string) error {
	p, err := params.Parse(r, "param"+params.Repeatable, "format", "level", "freshness", "timeout")
	if err != nil {
		return err
	}
	form, err := resultFormatOf(p, r.Header.Get("Accept"))
	if err != nil {
		return err
	}
	body, err := a.readStatement(x, r)
	if err != nil {
		return err
	}
	if err := admission.AdmitText(x, len(body)); err != nil {
		return err
	}
	sql, err := parseSQLBody(body, p)
	if err != nil {
		return err
	}
	return a.serveSQL(x, r, p, sql, form)
}

// serveSQL runs a SELECT statement, in which every metric is a table, and serves its result.
func (a *API) serveSQL(
	x *response.Exchange, r *http.Request, p params.Params, sql sqlRequest, form resultFormat,
) (err error) {
	req := inbound.StatementRequest{Warn: func(warnings []string) {
		for _, warning := range warnings {
			x.Header().Add(response.HeaderWarning, warning)
		}
	}}
	if req.Requirement, err = p.Requirement(); err != nil {
		return err
	}
	if req.Statement, err = statement.New(sql.text, form.format); err != nil {
		return err
	}
	options := statement.Options{Caller: x.Caller.Key(), Parameters: sql.parameters}
	if req.Statement, err = req.Statement.With(options); err != nil {
		return err
	}
	x.Statement = sql.text
	x.Ticket.Park() // It may wait long for a slot. The patterns that it computes have a gate of their own.
	ctx, end, err := a.ports.Reads.Begin(x, r, p, req.Requirement)
	if err != nil {
		return err
	}
	defer func() { err = end(err) }()
	return x.Stream(ctx, r, form.contentType, response.ShortBytes, func(t *response.Encoder) {
		x.SamplesRead, err = a.ports.Statements.RunStatement(ctx, req, t)
		t.Finish(err)
	})
}

// readStatement reads the body.
func (a *API) readStatement(x *response.Exchange, r *http.Request) ([]byte, error) {
	if given := r.Header.Get("Content-Type"); given != "" {
		switch media, _, _ := mime.ParseMediaType(given); media {
		case "text/plain", "application/sql", response.ContentTypeJSON:
		case "application/x-www-form-urlencoded": // as curl -d sends it
		default:
			return nil, fault.Newf(
				fault.Unsupported,
				"unsupported_media_type",
				"cannot read Content-Type %.100q; send the statement as application/sql, text/plain or application/json",
				given,
			)
		}
	}
	if compressed, err := admission.IsGzip(r.Header); err != nil || compressed {
		return nil, fault.New(fault.Unsupported, "unsupported_encoding",
			"cannot read a compressed statement; send it as it is")
	}
	body, done := a.config.ReadBodies.SmallBody(
		x,
		r,
		SQLBodyBytesMax+1,
	) // one more shows the caller that it is too long
	defer done()
	text, err := io.ReadAll(body)
	if err != nil && len(text) <= SQLBodyBytesMax {
		return nil, admission.ReadFault(err)
	}
	return text, nil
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
func resultFormatOf(p params.Params, accepted string) (resultFormat, error) {
	name, given := p.Get("format")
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
