package httpapi

import (
	"net/http"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// What receivers of notifications answered, as clients see it.
type (
	responsesJSON struct {
		Receivers []receiverJSON `json:"receivers"`
	}
	receiverJSON struct {
		Receiver string  `json:"receiver"`
		Accepted bool    `json:"accepted"`
		Error    *string `json:"error"` // null: it accepted the alert
	}
)

func answersJSONOf(responses []notification.Response) responsesJSON {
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

// postTestAlert sends an alert for a test to all receivers.
func (s *Server) postTestAlert(x *response.Exchange, r *http.Request, _ map[string]string) error {
	return showAdmin(x, r, s.ports.Notifications.TryNotifying, answersJSONOf)
}
