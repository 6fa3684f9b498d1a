package postgres

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/raftmetrics/raftmetrics/adapters/admit"
)

func TestLongMessagesAreAdmitted(t *testing.T) {
	const lane = 2 << 20
	gate := admit.NewGate(admit.Limits{Lane: lane, Parked: lane})
	r := newRig(t, func(c *Config) { c.Gate = gate })
	padding := strings.Repeat(" ", 60<<10)
	c := r.connect()
	c.query("SET statement_timeout = 1", "(SET) I")

	_, other := gate.Open(t.Context(), admit.Options{})
	must(t, other.Add(lane))
	c.query(padding+"rows 1", "53000 I")
	if _, err := c.Prepare(t.Context(), "", padding+"rows 1", nil); err == nil || gate.Stats().Rejected != 2 {
		t.Errorf("a long statement was prepared: %v, %+v", err, gate.Stats())
	}
	c.query("RESET statement_timeout", "(RESET) I")
	c.query("rows 1", "rows: 1 (SELECT 1) I")
	other.Close()

	// A statement that runs has given its weight back.
	hung := r.connect()
	hung.send(&pgproto3.Query{String: padding + "hang"})
	<-r.hangs
	c.query(padding+"rows 1", "rows: 1 (SELECT 1) I")
}
