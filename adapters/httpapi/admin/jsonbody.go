package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// readStrictJSON decodes a JSON object into v and rejects unknown fields. what describes the object in error messages.
func (a *API) readStrictJSON(x *response.Exchange, r *http.Request, v any, what string) error {
	text, done, err := a.readJSONBody(x, r, what, retentionBodyBytesMax)
	if err != nil {
		return err
	}
	done()
	if err := admission.AdmitText(x, len(text)); err != nil {
		return err
	}
	return decodeStrictJSON(text, v, what)
}

// readJSONBody returns the text of a JSON object, which counts as a body in memory until done is called.
func (a *API) readJSONBody(
	x *response.Exchange, r *http.Request, what string, bytesMax int64,
) (text []byte, done func(), err error) {
	if lines, err := admission.IsNDJSON(r.Header); err != nil || lines {
		return nil, nil, fault.New(fault.Unsupported, "unsupported_media_type",
			"cannot read this Content-Type here; send application/json")
	}
	body, done := a.config.Bodies.SmallBody(x, r, bytesMax)
	if text, err = io.ReadAll(body); err == nil {
		return text, done, nil
	}
	done()
	if errors.Is(err, admission.ErrTooManyBytes) {
		return nil, nil, err
	}
	return nil, nil, fault.Wrap(err, fault.Invalid, "invalid_json",
		fmt.Sprintf("the body is longer than %d bytes or could not be read; send an object with %s", bytesMax, what))
}

func decodeStrictJSON(text []byte, v any, what string) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(v); err != nil || decoder.More() {
		return fault.Wrap(err, fault.Invalid, "invalid_json", "the body is not a JSON object with "+what)
	}
	return nil
}
