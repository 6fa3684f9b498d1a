package deletion

import (
	"io"
	"net/http"
	"regexp"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// restriction matches the name of a parameter that restricts a deletion, in a form, a multipart form or JSON.
var restriction = regexp.MustCompile(`(^|[&"])((from|to|start|end|dry_run|tags)[="]|(tag|not|match)[.\[%])`)

var errRestrictionInBody = fault.New(fault.Invalid, "parameters_in_body",
	"the body has parameters that would be ignored, and nothing was deleted; put them into the URL, with curl by -G")

// CheckBody reads a body that a deletion does not use. It returns an error if the body was meant to restrict the
// deletion or to make it a preview.
func CheckBody(x *response.Exchange, r *http.Request, bodies *admission.Bodies) error {
	if r.ContentLength == 0 {
		return nil
	}
	body, done := bodies.SmallBody(x, r, admission.ReserveStepBytes)
	defer done()
	beginning, err := io.ReadAll(io.LimitReader(body, admission.ReserveStepBytes))
	if err != nil {
		return admission.ReadFault(err)
	}
	if restriction.Match(beginning) {
		return errRestrictionInBody
	}
	return nil
}
