// Package certs makes certificates for tests.
package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"testing"
	"time"
)

// Pair is a certificate for localhost and 127.0.0.1 with its key. It can also sign others and identify a client.
type Pair struct {
	Certificate, Key []byte // PEM
	Leaf             *x509.Certificate
	private          *ecdsa.PrivateKey
}

// New returns a certificate that expires at that time, signed by an authority, or by itself if that is nil.
func New(tb testing.TB, name string, expires time.Time, authority *Pair) *Pair {
	tb.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		tb.Fatal(err)
	}
	serial, err := rand.Int(rand.Reader, big.NewInt(1<<62))
	if err != nil {
		tb.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: expires,
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		KeyUsage:    x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		IsCA:        authority == nil, BasicConstraintsValid: true,
	}
	parent, signer := template, private
	if authority != nil {
		parent, signer = authority.Leaf, authority.private
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, private.Public(), signer)
	if err != nil {
		tb.Fatal(err)
	}
	leaf, leafErr := x509.ParseCertificate(der)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(leafErr, keyErr); err != nil {
		tb.Fatal(err)
	}
	return &Pair{
		Certificate: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		Key:         pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
		Leaf:        leaf, private: private,
	}
}

// Client returns the configuration of a client that trusts authorities and shows own, unless that is nil.
func Client(tb testing.TB, own *Pair, authorities ...*Pair) *tls.Config {
	tb.Helper()
	config := &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
	for _, a := range authorities {
		config.RootCAs.AddCert(a.Leaf)
	}
	if own != nil {
		pair, err := tls.X509KeyPair(own.Certificate, own.Key)
		if err != nil {
			tb.Fatal(err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config
}
