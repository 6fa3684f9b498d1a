package admission

import (
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"os"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// ReadForm parses the query string, and a form body of at most bytesMax bytes, into r.Form. The body is admitted first.
func (budget *Bodies) ReadForm(x *response.Exchange, r *http.Request, bytesMax int64) error {
	if hasForm(r) {
		form, err := budget.readForm(x, r, bytesMax)
		if err != nil {
			return err
		}
		if err := AdmitParams(x, form); err != nil {
			return err
		}
		if r.PostForm, err = url.ParseQuery(form); err != nil {
			return invalidForm(err)
		}
	}
	if err := r.ParseForm(); err != nil {
		return invalidForm(err)
	}
	return nil
}

// hasForm reports whether r.ParseForm would read the body.
func hasForm(r *http.Request) bool {
	if r.Method != http.MethodPost && r.Method != http.MethodPut && r.Method != http.MethodPatch {
		return false
	}
	media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return media == "application/x-www-form-urlencoded"
}

func (budget *Bodies) readForm(x *response.Exchange, r *http.Request, bytesMax int64) (string, error) {
	body, done := budget.SmallBody(x, r, bytesMax)
	defer done()
	form, err := io.ReadAll(body)
	var known *fault.Error
	switch {
	case err == nil:
		return string(form), nil
	case errors.Is(err, ErrBodyTooLarge):
		return "", fault.Newf(fault.TooLarge, "body_too_large",
			"the form exceeds %d bytes; send shorter parameters", bytesMax).
			WithDetail("limit", bytesMax).WithCause(err)
	case errors.As(err, &known), errors.Is(err, os.ErrDeadlineExceeded):
		return "", ReadFault(err)
	}
	return "", invalidForm(err)
}

func invalidForm(cause error) error {
	return fault.Wrap(cause, fault.Invalid, "invalid_form",
		"the parameters are malformed; send them as application/x-www-form-urlencoded")
}
