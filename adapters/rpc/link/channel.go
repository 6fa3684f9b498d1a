package link

import (
	"context"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/big"
	"net"

	"github.com/raftmetrics/raftmetrics/domain/cluster"
)

// The two ends. A proof names its end, so that neither can send the other's proof back.
const (
	endClient = "client"
	endServer = "server"
)

// exchange is one end of a TLS channel during the handshake.
type exchange struct {
	net.Conn                 // encrypted
	binding  []byte          // secret that only the two ends of this channel have
	key      cluster.NodeKey // of the other end, proved
	own      cluster.NodeKey // of this end; only the server sets it
}

// channelConfig returns the TLS configuration of a node for both ends. The certificate names nobody: its key is what
// identifies the node, and no authority signs it. So certificates are checked by comparing keys, after the handshake.
func channelConfig(private ed25519.PrivateKey) (*tls.Config, error) {
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return nil, fmt.Errorf("make the node's certificate: %w", err)
	}
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: private}},
		ClientAuth:   tls.RequireAnyClientCert, InsecureSkipVerify: true, //nolint:gosec // see above
		SessionTicketsDisabled:      true, // a resumed session would outlive a removed node
		DynamicRecordSizingDisabled: true, // it serves browsers; here it costs processor time
	}, nil
}

// secure runs the TLS handshake.
func secure(ctx context.Context, conn *tls.Conn) (*exchange, error) {
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, fmt.Errorf("secure the link: %w", err)
	}
	state := conn.ConnectionState()
	public, ok := state.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	if !ok {
		return nil, Reject(Malformed, "the other end's key is not an Ed25519 key")
	}
	binding, err := state.ExportKeyingMaterial("EXPORTER-Channel-Binding", nil, sha256.Size) // RFC 9266
	if err != nil {
		return nil, fmt.Errorf("bind the link: %w", err)
	}
	return &exchange{Conn: conn, binding: binding, key: cluster.NodeKey(public)}, nil
}

// proof shows that an end of this channel holds key. Somebody who ends TLS on both sides of him has two channels with
// different bindings, so a proof for one is not valid on the other.
func (x *exchange) proof(key []byte, end string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(Protocol + " " + end + " "))
	h.Write(x.binding)
	return h.Sum(nil)
}
