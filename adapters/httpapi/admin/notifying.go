package admin

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/alerting/notification"
	"github.com/raftmetrics/raftmetrics/domain/alerting/routing"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// The JSON form of the receivers' responses to a test alert.
type (
	responsesJSON struct {
		Receivers []receiverJSON `json:"receivers"`
		Untested  []string       `json:"untested,omitempty"`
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

// untestedReceivers returns the receivers of the routing configuration to which a test alert was not routed. The name
// of an integration ends with the quoted name of its receiver.
func untestedReceivers(config routing.Config, responses []notification.Response) (names []string) {
	for _, receiver := range config.Receivers {
		tested := slices.ContainsFunc(responses, func(r notification.Response) bool {
			return strings.HasSuffix(r.Receiver, strconv.Quote(receiver.Name))
		})
		if config.Generation > 0 && !tested && !slices.Contains(config.EmptyReceivers, receiver.Name) {
			names = append(names, receiver.Name)
		}
	}
	return names
}

// postTestAlert sends a test alert, and names the receivers that are not on its route.
func (a *API) postTestAlert(x *response.Exchange, r *http.Request, _ map[string]string) error {
	ctx, cancel, err := adminContextWithDefault(x, r, testAlertTimeout)
	if err != nil {
		return err
	}
	defer cancel()
	responses, err := a.ports.Notifications.TryNotifying(ctx)
	if err != nil {
		return err
	}
	status, err := a.ports.Routing.RoutingStatus(ctx)
	if err != nil {
		return err
	}
	result := responsesJSONOf(responses)
	result.Untested = untestedReceivers(status.Config, responses)
	return x.SendValue(r, http.StatusOK, result)
}
