package states

import (
	"context"
	"errors"
	"net/http"

	"github.com/raftmetrics/raftmetrics/domain/ownership"
)

// SoleOwner is the outbound.Ownership of a node that owns all work.
type SoleOwner struct{}

// Offer implements outbound.Ownership.
func (SoleOwner) Offer(ownership.Kind, []uint64) {}

// Owns implements outbound.Ownership.
func (SoleOwner) Owns(ownership.Task) bool { return true }

// Changed implements outbound.Ownership.
func (SoleOwner) Changed() <-chan struct{} { return nil }

// Unassigned implements outbound.Ownership.
func (SoleOwner) Unassigned(ownership.Kind) bool { return false }

// NoNodes is the scrape.Nodes of a cluster none of whose nodes is a target.
type NoNodes struct{}

// RoundTrip implements scrape.Nodes.
func (NoNodes) RoundTrip(*http.Request) (*http.Response, error) { return nil, errors.ErrUnsupported }

// NodeAt implements scrape.Nodes.
func (NoNodes) NodeAt(context.Context, string, string) (string, bool) { return "", false }

// IsOnSeveralHosts implements scrape.Nodes.
func (NoNodes) IsOnSeveralHosts(uint64) bool { return false }

// Healthy is the admin.NodeHealth of nodes without problems.
type Healthy struct{}

// View implements admin.NodeHealth.
func (Healthy) View() *ownership.View { return ownership.NewView(ownership.Reports{}) }
