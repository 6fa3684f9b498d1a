package admin

import (
	"bytes"
	"encoding/json"

	"github.com/raftmetrics/raftmetrics/adapters/format/grafana"
	"github.com/raftmetrics/raftmetrics/domain/aggregate"
	"github.com/raftmetrics/raftmetrics/ports/inbound"
)

// dashboardMemory is what one request has taken for a dashboard that it stores.
type dashboardMemory struct {
	account aggregate.MemoryBudget // may be nil
	held    int64
}

// grow holds at least bytes from now on. They are requested as a whole, so that the account can tell what never fits.
func (m *dashboardMemory) grow(bytes int64) error {
	if m.account == nil || bytes <= m.held {
		return nil
	}
	m.release()
	if err := m.account.Take(bytes); err != nil {
		return err
	}
	m.held = bytes
	return nil
}

func (m *dashboardMemory) release() {
	if m.held > 0 {
		_ = m.account.Take(-m.held) // releasing cannot fail
		m.held = 0
	}
}

// admit takes the memory for decoding and storing a file, unless its lists are too long anyway. hasCharts tells this
// API's own format from Grafana's.
func (m *dashboardMemory) admit(file []byte) (hasCharts bool, err error) {
	if err := m.grow(inbound.DashboardMemoryFactor * int64(len(file))); err != nil {
		return false, err
	}
	var lists struct {
		Charts, Variables, Omitted countedList
		SharedWith                 countedList `json:"shared_with"`
	}
	decoder := json.NewDecoder(bytes.NewReader(file))
	isValid := decoder.Decode(&lists) == nil && len(bytes.TrimSpace(file[decoder.InputOffset():])) == 0
	counts := inbound.DashboardCounts{
		Charts: lists.Charts.items, Variables: lists.Variables.items, Omitted: lists.Omitted.items,
		Shares: lists.SharedWith.items,
	}
	if err := counts.Check(); err != nil {
		return false, err
	}
	return isValid && lists.Charts.isPresent, m.grow(grafana.DecodingBytes(file))
}

// countedList counts the items of a JSON array without keeping them.
type countedList struct {
	isPresent bool
	items     int
}

// UnmarshalJSON implements json.Unmarshaler.
func (l *countedList) UnmarshalJSON(text []byte) error {
	var items []skippedValue
	_ = json.Unmarshal(text, &items) // the real decoder reports a value that is no array
	l.isPresent = true
	l.items = max(l.items, len(items)) // a key may be repeated
	return nil
}

type skippedValue struct{}

// UnmarshalJSON implements json.Unmarshaler.
func (*skippedValue) UnmarshalJSON([]byte) error { return nil }
