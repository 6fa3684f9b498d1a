package config

import (
	"crypto/tls"
	"strconv"

	"github.com/raftmetrics/raftmetrics/adapters/httpapi/https"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// checkTLS checks the files of the certificate.
func checkTLS(c *Config) error {
	switch {
	case c.TLSCertFile == "" && c.TLSKeyFile != "":
		return invalid("TLSCertFile", "missing")
	case c.TLSCertFile == "" && c.TLSClientCAFile != "":
		return fault.Field("TLS_CLIENT_CA_FILE", "is set without TLS_CERT_FILE", "both, or neither")
	case c.TLSCertFile == "":
		return nil
	case c.TLSKeyFile == "":
		return invalid("TLSKeyFile", "missing")
	}
	for _, f := range []struct{ field, path string }{
		{"TLSCertFile", c.TLSCertFile}, {"TLSKeyFile", c.TLSKeyFile}, {"TLSClientCAFile", c.TLSClientCAFile},
	} {
		if f.path == "" {
			continue
		}
		if _, err := readSmall(f.path); err != nil {
			return invalid(f.field, strconv.Quote(f.path)+" ("+err.Error()+")")
		}
	}
	if err := c.certificateFiles(new(https.Certificate)).load(); err != nil {
		return fault.Newf(fault.Invalid, "invalid_argument", "TLS_CERT_FILE: %v", err)
	}
	return nil
}

// certificateFiles returns the files that certificate uses.
func (c Config) certificateFiles(certificate *https.Certificate) *Files {
	w := &Files{Options: []string{"TLS_CERT_FILE", "TLS_KEY_FILE"}, Paths: []string{c.TLSCertFile, c.TLSKeyFile}}
	if c.TLSClientCAFile != "" {
		w.Options, w.Paths = append(w.Options, "TLS_CLIENT_CA_FILE"), append(w.Paths, c.TLSClientCAFile)
	}
	w.Use = func(contents [][]byte) error { return certificate.Replace(filesOf(contents)) }
	return w
}

func filesOf(contents [][]byte) https.Files {
	f := https.Files{Certificate: contents[0], Key: contents[1]}
	if len(contents) > 2 {
		f.ClientCA = contents[2]
	}
	return f
}

// probeTLS returns how a client on this machine connects to its node, nil for plain HTTP.
func (c Config) probeTLS() (*tls.Config, error) {
	if c.TLSCertFile == "" {
		return nil, nil //nolint:nilnil // plain HTTP needs none
	}
	contents, _, err := c.certificateFiles(nil).read()
	if err != nil {
		return nil, err
	}
	return https.Loopback(filesOf(contents))
}

// WatchCertificate loads the certificate of the HTTP API, and again when its files change. It returns nil for plain
// HTTP.
func (r *Reloader) WatchCertificate() (*https.Certificate, error) {
	if r.config.TLSCertFile == "" {
		return nil, nil //nolint:nilnil // plain HTTP needs none
	}
	certificate := &https.Certificate{}
	return certificate, r.Watch(r.config.certificateFiles(certificate))
}
