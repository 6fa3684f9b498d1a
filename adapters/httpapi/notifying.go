package httpapi

import (
	"net/http"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// The JSON form of the receivers' responses to a test alert.
type (
	responsesJSON struct {
		Receivers []receiverJSON `json:"receivers"`
	}
	receiverJSON struct {
		Receiver string  `json:"receiver"`
		Accepted bool    `json:"accepted"`
		Error    *string `json:"error"` // null if the alert was accepted
	}
)

func responsesJSONOf(responses []notification.Response) responsesJSON {
	j := responsesJSON{Receivers: make([]receiverJSON, len(responses))}
	for i, a := range responses {
		j.Receivers[i] = receiverJSON{Receiver: a.Receiver, Accepted: a.Err == nil}
		if a.Err != nil {
			message := fault.From(a.Err).Message()
			j.Receivers[i].Error = &message
		}
	}
	return j
}

// postTestAlert sends a test alert to all receivers.
func (s *Server) postTestAlert(x *response.Exchange, r *http.Request, _ map[string]string) error {
	ctx, cancel, err := adminContextWithDefault(x, r, testAlertTimeout)
	if err != nil {
		return err
	}
	defer cancel()
	responses, err := s.ports.Notifications.TryNotifying(ctx)
	if err != nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, responsesJSONOf(responses))
}
