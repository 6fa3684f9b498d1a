package alertmanager

import (
	"encoding/json"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// PostedMax bounds the alerts of one request, at five times as many as may fire.
const PostedMax = 50_000

// ErrTooManyPosted rejects a request with more than PostedMax alerts.
var ErrTooManyPosted = fault.Newf(fault.TooLarge, "body_too_large",
	"the body has more than %d alerts; send them in parts", PostedMax)

// postedAlertsJSON is a list of alerts that is counted before it is decoded.
type postedAlertsJSON []postedAlertJSON

// UnmarshalJSON implements json.Unmarshaler.
func (p *postedAlertsJSON) UnmarshalJSON(text []byte) error {
	var items []struct{} // take no memory
	if err := json.Unmarshal(text, &items); err != nil {
		return err
	}
	if len(items) > PostedMax {
		return ErrTooManyPosted
	}
	return json.Unmarshal(text, (*[]postedAlertJSON)(p))
}
