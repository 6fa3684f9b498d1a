package httpapi

import (
	_ "embed"
	"net/http"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
)

//go:embed openapi.yaml
var openAPIText string

// openAPI is the OpenAPI description of every route. Tests compare it with routes.go and with all golden responses.
var openAPI = []byte(strings.Replace(openAPIText, "AGGREGATIONS", strings.Join(aggregate.AggregationNames(), ", "), 1))

// getOpenAPI serves the OpenAPI description. It needs no token, because it reveals nothing about this node.
func (s *Server) getOpenAPI(x *response.Exchange, r *http.Request, _ map[string]string) error {
	x.Send(r, http.StatusOK, "application/yaml", openAPI)
	return nil
}
