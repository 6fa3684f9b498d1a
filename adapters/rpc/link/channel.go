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

// The two ends of a channel. A proof names its end, which prevents reflection attacks.
const (
	endClient = "client"
	endServer = "server"
)

// exchange is one end of a TLS channel during the handshake.
type exchange struct {
	net.Conn                 // encrypted
	binding  []byte          // a secret shared only by the two ends of this channel
	key      cluster.NodeKey // the peer's key, verified by TLS
	own      cluster.NodeKey // this end's key; only the server sets it
	process  string          // this end's; only the server sets it
	pads     bool            // this end asks for padding; only the client sets it
}

// channelConfig returns a node's TLS configuration, as both client and server. The certificate is self-signed and has
// no subject: its key identifies the node. Certificates are therefore verified by comparing keys after the TLS
// handshake.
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
		DynamicRecordSizingDisabled: true, // it benefits browsers; here it only costs CPU time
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

// proof shows that an end of this channel holds key. A man in the middle who terminates TLS on both sides has two
// channels with different bindings, so a proof for one is not valid on the other.
func (x *exchange) proof(key []byte, end string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(Protocol + " " + end + " "))
	h.Write(x.binding)
	return h.Sum(nil)
}
