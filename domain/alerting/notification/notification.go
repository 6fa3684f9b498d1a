// Package notification has what people are sent about alerts: that one fires, or has ended.
package notification

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"time"
)

// Notification says that an alert fires, or that it has ended.
type Notification struct {
	Group       string            // the key of the group whose rule found the alert
	Identity    map[string]string // the labels that no other alert of the group has
	Labels      map[string]string // what receivers see of them: also those of the whole cluster
	Annotations map[string]string
	Fired       time.Time
	Ended       time.Time // zero while it fires
	Until       time.Time // when an alert that fires counts as ended unless the notice is repeated
	Source      string    // address of a page that shows the rule's expression
}

// Fires reports whether the alert fires.
func (n Notification) Fires() bool { return n.Ended.IsZero() }

// Key identifies the change: it is the same for every repetition of the notice, on any node, and another one for each change of
// each alert.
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

// Response is what a receiver answered.
type Response struct {
	Receiver string // its name for people, without secrets
	Err      error  // nil: it took the notice
}
