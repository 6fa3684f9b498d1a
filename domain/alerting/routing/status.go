package routing

import "time"

// Group is a set of alerts that one receiver gets in one notification.
type Group struct {
	Receiver    string
	Labels      map[string]string // those of group_by
	RouteLabels map[string]string // the labels of the route, rendered for all alerts of the group
	MutedBy     []string          // the time intervals that mute the group now
	Alerts      []Status
}

// Status is a firing alert with what routing does to it.
type Status struct {
	Alert
	Fingerprint string
	Receivers   []string
	InhibitedBy []string // fingerprints
	SilencedBy  []string // IDs of silences
}

// Receiver is a receiver of the routing configuration.
type Receiver struct {
	Name   string
	Labels map[string]string
}

// Config is what clients may know of the routing configuration.
type Config struct {
	// Generation grows with each load of the file. It is 0 while none is loaded.
	Generation uint64
	// YAML has the routes, inhibition rules, time intervals and names of receivers, and nothing that can hold a secret.
	YAML      string
	Receivers []Receiver
	// EmptyReceivers names the receivers of routes that have no integration, and so discard their alerts.
	EmptyReceivers []string
	// BoundMatchers has the matchers of routes and inhibition rules on le and quantile, in PromQL's syntax.
	BoundMatchers []BoundMatchers
	// ResolveTimeout is how long a posted alert without an end fires.
	ResolveTimeout time.Duration
	// Version is that of Alertmanager's packages.
	Version string
}

// BoundMatchers is the condition of one route, or one side of an inhibition rule, on bounds.
type BoundMatchers struct{ Owner, Selector string }

// LogEntry is the last notification of one group through one integration. Its JSON form is stored.
type LogEntry struct {
	// SentAt is when the delivery began. Of two entries the later one counts, in whichever order they were written.
	SentAt    time.Time `json:"sentAt"`
	ExpiresAt time.Time `json:"expiresAt"`
	// State is what Alertmanager's deduplication and the integration remember.
	State []byte `json:"state"`
	// Firing lets the next router resolve alerts that disappear while no node routes. Huge groups are stored without
	// it.
	Firing []Alert `json:"firing,omitempty"`
	// RepeatDue ends the repeat_interval early.
	RepeatDue bool `json:"repeatDue,omitempty"`
}
