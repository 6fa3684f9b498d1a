// Package https serves HTTPS on a port that also takes plain connections. The first byte distinguishes them.
package https

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// Certificate holds the server's certificate and its requirements for client certificates. It can be replaced at any
// time; established connections keep the previous one. It is safe for concurrent use.
type Certificate struct {
	current atomic.Pointer[tls.Config]
}

// Files are the contents of PEM files.
type Files struct {
	Certificate, Key []byte
	// ClientCA holds the CAs that sign client certificates. If it is nil, clients need no certificate.
	ClientCA []byte
}

// Replace switches to new files. If they are invalid, it changes nothing and returns an Invalid error.
func (c *Certificate) Replace(f Files) error {
	pair, err := tls.X509KeyPair(f.Certificate, f.Key)
	if err != nil {
		return fault.Newf(fault.Invalid, "invalid_certificate", "the certificate and its key cannot be used: %v", err)
	}
	config := &tls.Config{
		MinVersion:   tls.VersionTLS12,
		Certificates: []tls.Certificate{pair},
		// Only clients that need HTTP/2, as gRPC does, get it. The others keep a connection for each request.
		NextProtos: []string{"http/1.1", "h2"},
	}
	if f.ClientCA != nil {
		config.ClientCAs = x509.NewCertPool()
		if !config.ClientCAs.AppendCertsFromPEM(f.ClientCA) {
			return fault.New(fault.Invalid, "invalid_certificate", "the CA file has no certificate")
		}
		config.ClientAuth = tls.RequireAnyClientCert
		config.VerifyConnection = func(s tls.ConnectionState) error { return verify(s, pair.Leaf, config.ClientCAs) }
	}
	c.current.Store(config)
	return nil
}

// Config returns a copy of the current configuration, for a server of another protocol.
func (c *Certificate) Config() *tls.Config { return c.current.Load().Clone() }

// Expiry returns when the certificate expires.
func (c *Certificate) Expiry() time.Time { return c.current.Load().Certificates[0].Leaf.NotAfter }

// verify accepts a client certificate that is signed by one of the CAs. It also accepts the server's own certificate,
// which only a client with access to the server's key can present.
func verify(s tls.ConnectionState, own *x509.Certificate, authorities *x509.CertPool) error {
	if len(s.PeerCertificates) == 0 {
		return errors.New("the client presented no certificate")
	}
	leaf, intermediates := s.PeerCertificates[0], x509.NewCertPool()
	if leaf.Equal(own) {
		return nil
	}
	for _, c := range s.PeerCertificates[1:] {
		intermediates.AddCert(c)
	}
	_, err := leaf.Verify(x509.VerifyOptions{
		Roots: authorities, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	if err != nil {
		return fmt.Errorf("the client's certificate: %w", err)
	}
	return nil
}

// Loopback returns a client configuration for the local server that uses these files. The client does not verify the
// server's certificate, because it names other addresses and a loopback connection cannot be intercepted.
func Loopback(f Files) (*tls.Config, error) {
	pair, err := tls.X509KeyPair(f.Certificate, f.Key)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		InsecureSkipVerify:   true, //nolint:gosec // see above
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil },
	}, nil
}
