package prometheus

import (
	"mime"
	"net/http"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/format/otlp"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

const contentTypeProtobuf = "application/x-protobuf"

// otlpType returns the content type of a request, which the response uses too.
func otlpType(h http.Header) (string, error) {
	given := h.Get("Content-Type")
	if media, _, err := mime.ParseMediaType(given); err == nil &&
		(media == response.ContentTypeJSON || media == contentTypeProtobuf) {
		return media, nil
	}
	return "", fault.Newf(fault.Unsupported, "unsupported_media_type",
		"cannot read Content-Type %.100q; send application/x-protobuf or application/json", given)
}

// postOTLP stores metrics that OpenTelemetry sends.
func (a *API) postOTLP(x *response.Exchange, r *http.Request, _ map[string]string) error {
	contentType, err := otlpType(r.Header)
	if err != nil {
		return err
	}
	b, err := a.config.Bodies.OpenBody(x, r, false, "")
	if err != nil {
		return err
	}
	defer b.Close()
	w := a.takeWrite()
	defer a.putWrite(w)
	if _, err := w.sent.ReadFrom(b); err != nil {
		return admission.ReadFault(err)
	}
	asJSON := contentType == response.ContentTypeJSON
	if asJSON { // the decoder copies JSON
		if _, free := b.Reservation.Reach(2 * int64(w.sent.Len())); !free {
			return admission.ErrTooManyBytes
		}
	}
	w.batch.Begin(a.ports.Now(), storable(r), a.recordFor(r))
	err = w.otlp.Decode(w.sent.Bytes(), asJSON, a.ports.Now())
	a.reportStored(w.batch)
	if err != nil {
		return err
	}
	rejected, message := 0, ""
	if rejection := rejectionOf(w.batch); rejection != nil {
		rejected, message = w.batch.RejectedUnits(), rejection.Message()
	}
	x.Send(r, http.StatusOK, contentType, otlp.Response(rejected, message, asJSON))
	return nil
}

// failOTLP responds with an error as a google.rpc.Status. In JSON, the native error code is in reason. Clients retry
// after 503 but not after 500.
func failOTLP(x *response.Exchange, r *http.Request, e *fault.Error, message string) {
	status := statusOf(e)
	if status >= http.StatusInternalServerError {
		status = http.StatusServiceUnavailable
	}
	if strings.HasPrefix(r.Header.Get("Content-Type"), contentTypeProtobuf) {
		x.Send(r, status, contentTypeProtobuf, otlp.Status(message))
		return
	}
	b := append(response.AppendText([]byte(`{"message":`), message), `,"reason":`...)
	x.SendJSON(r, status, append(response.AppendDetails(response.AppendText(b, e.Code()), e, "message", "reason"), '}'))
}
