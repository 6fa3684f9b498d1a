package link

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/raftmetrics/raftmetrics/adapters/rpc/frame"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// Handshake frames hold JSON. The size limit is lower until the client has authenticated.
const (
	greeting = frame.Handshake // the hello and its verdict
	adopting = frame.Adoption  // the later messages of an adoption
)

var frameLimits = frame.Limits{greeting: messageBytesMax, adopting: adoptionBytesMax}

type identity struct {
	ClusterID   string `json:"cluster,omitempty"`
	Node        string `json:"node"`
	Role        string `json:"role"`
	Address     string `json:"address"`
	Incarnation uint64 `json:"incarnation"`
	Process     string `json:"process,omitempty"` // not in the hello of an adoption
	Pads        bool   `json:"pads,omitempty"`    // see padding.go
}

type hello struct {
	Version int     `json:"version"`
	Purpose Purpose `json:"purpose"`
	// Proofs has one proof for each key that the client holds. There are two during a key rotation.
	Proofs [][]byte `json:"proofs"`
	identity
	// Expects is the NODE_ID of the node that the client wants to reach, or "" for any.
	Expects string `json:"expects,omitempty"`
}

type verdict struct {
	Proof []byte `json:"proof,omitempty"`
	identity
	Settings  wireSettings   `json:"settings,omitzero"` // in an adoption only
	Rejection *wireRejection `json:"refusal,omitempty"`
}

type wireRejection struct {
	Reason       Reason `json:"reason"`
	Message      string `json:"message"`
	OtherCluster bool   `json:"other_cluster,omitempty"`
}

func (w *wireRejection) remote() *RejectionError {
	return &RejectionError{Reason: w.Reason, Message: w.Message, Remote: true, OtherCluster: w.OtherCluster}
}

func wireRejectionOf(r *RejectionError) *wireRejection {
	return &wireRejection{Reason: r.Reason, Message: r.Message, OtherCluster: r.OtherCluster}
}

func identityOf(n cluster.Node, clusterID string) identity {
	return identity{
		ClusterID: clusterID, Node: n.ID().String(), Role: n.Role().String(), Address: n.Address(),
		Incarnation: uint64(n.Incarnation()),
	}
}

// node returns the node with this identity, which has proved that it holds key.
func (i identity) node(key cluster.NodeKey) (cluster.Node, error) {
	if len(i.ClusterID) > clusterIDBytesMax {
		return cluster.Node{}, Reject(Malformed, "the cluster id is too long")
	}
	id, err := cluster.NewNodeID(i.Node)
	if err != nil {
		return cluster.Node{}, Reject(Malformed, "the node's id is not valid")
	}
	role, err := cluster.ParseRole(i.Role)
	if err != nil {
		return cluster.Node{}, Reject(Malformed, "the node's role is not valid")
	}
	n, err := cluster.NewNode(id, role, i.Address, cluster.Incarnation(i.Incarnation))
	if err != nil {
		return cluster.Node{}, Reject(Malformed, "the node's identity is not valid: %v", err)
	}
	return n.WithKey(key), nil
}

func writeMessage(w io.Writer, kind frame.Kind, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encode handshake: %w", err)
	}
	if len(body) > int(frameLimits[kind]) {
		return Reject(Malformed, "a handshake message of %d bytes exceeds %d", len(body), frameLimits[kind])
	}
	b := append(frame.Begin(make([]byte, 0, frame.HeaderBytes+len(body)), kind), body...)
	frame.Seal(b)
	if _, err := w.Write(b); err != nil {
		return fmt.Errorf("write handshake: %w", err)
	}
	return nil
}

// readMessage receives one message into v. Unknown fields are ignored, so that later versions can add some.
func readMessage(r io.Reader, kind frame.Kind, v any) error {
	_, body, err := frame.NewReader(r, frame.Limits{kind: frameLimits[kind]}).Next()
	if errors.Is(err, frame.ErrInvalid) {
		return Reject(Malformed, "a handshake message is not valid: %v", err)
	}
	if err != nil {
		return fmt.Errorf("handshake: %w", err)
	}
	if err := json.Unmarshal(body, v); err != nil {
		return Reject(Malformed, "a handshake message is not valid")
	}
	return nil
}
