// Package notification defines what receivers are told about alerts, and which of those notifications are still owed.
package notification

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"
)

// Notification says that an alert is firing, or that it has resolved.
type Notification struct {
	Group       string            // the key of the alert's rule group
	Identity    map[string]string // the alert's own labels, which are unique in the group
	Labels      map[string]string // what receivers see: Identity after external labels and relabelling
	Annotations map[string]string
	Fired       time.Time
	Ended       time.Time // zero while it is firing
	Until       time.Time // when an Alertmanager resolves the alert unless it is sent again
	Source      string    // the URL of a page that graphs the rule's expression
}

// Fires reports whether the alert is firing.
func (n Notification) Fires() bool { return n.Ended.IsZero() }

// Key is the idempotency key: the same for every retry on any node, and different for each state change of each alert.
func (n Notification) Key() string {
	h := sha256.New()
	add := func(text string) {
		h.Write(append(strconv.AppendInt(nil, int64(len(text)), 10), ':'))
		h.Write([]byte(text))
	}
	add(n.Group)
	for _, name := range slices.Sorted(maps.Keys(n.Identity)) {
		add(name)
		add(n.Identity[name])
	}
	add(strconv.FormatInt(n.Fired.UnixMilli(), 10))
	add(strconv.FormatBool(n.Fires()))
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// Response is the result of sending a notification to a receiver.
type Response struct {
	Receiver string // its display name, without secrets
	Err      error  // nil if it accepted the notification
}

// Test selects the receivers of a test alert. The zero value selects all.
type Test struct {
	SkipDirect       bool     // the webhook and external Alertmanagers
	SkipRouted       bool     // the receivers of the routing configuration
	SkipIntegrations []string // some of the latter, named as in Response
}

// alertIDBytesMax bounds an alert ID, which is the value of a tag.
const alertIDBytesMax = 3 << 10

// AlertID returns the stored identifier of an alert in its group: its labels as JSON, or a hash of those if too long.
func AlertID(identity map[string]string) string {
	encoded, err := json.Marshal(identity)
	if err != nil || len(encoded) > alertIDBytesMax {
		sum := sha256.Sum256(encoded)
		return hex.EncodeToString(sum[:])
	}
	return string(encoded)
}

// IdentityOf returns the labels in an alert ID, or nil if it is a hash.
func IdentityOf(id string) (identity map[string]string) {
	if json.Unmarshal([]byte(id), &identity) != nil {
		return nil
	}
	return identity
}
