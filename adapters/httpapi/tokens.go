package httpapi

import (
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
)

type tokenJSON struct {
	Name     string    `json:"name"`
	Line     int       `json:"line,omitzero"`
	Scopes   string    `json:"scopes"`
	LastUsed time.Time `json:"last_used,omitzero"`
}

// getTokens lists the tokens of this node with their last use.
func (s *Server) getTokens(x *response.Exchange, r *http.Request, _ map[string]string) error {
	if _, err := params.Parse(r); err != nil {
		return err
	}
	uses, since := s.config.Tokens.Uses()
	tokens := make([]tokenJSON, len(uses))
	for i, u := range uses {
		tokens[i] = tokenJSON{Name: u.Name, Line: u.Line, Scopes: u.Scopes, LastUsed: u.Last.UTC()}
	}
	return x.SendValue(r, http.StatusOK, map[string]any{
		"node_id": s.config.Health.Health(r.Context()).NodeID,
		"since":   since.UTC().Truncate(time.Second),
		"tokens":  tokens,
	})
}
