package alertmanager

import (
	"encoding/json"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// postedMax bounds the alerts of one request, at five times as many as may fire.
const postedMax = 50_000

var errTooManyPosted = fault.Newf(fault.TooLarge, "body_too_large",
	"the body has more than %d alerts; send them in parts", postedMax)

// postedAlertsJSON is a list of alerts that is counted before it is decoded.
type postedAlertsJSON []postedAlertJSON

// UnmarshalJSON implements json.Unmarshaler.
func (p *postedAlertsJSON) UnmarshalJSON(text []byte) error {
	var items []struct{} // take no memory
	if err := json.Unmarshal(text, &items); err != nil {
		return err
	}
	if len(items) > postedMax {
		return errTooManyPosted
	}
	return json.Unmarshal(text, (*[]postedAlertJSON)(p))
}
