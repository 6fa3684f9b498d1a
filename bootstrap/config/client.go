package config

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/url"
	"os"
	"strings"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/adapters/cli"
	"github.com/raftmetrics/raftmetrics/adapters/cli/client"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// serverVariable is the environment variable that names the server for commands.
const serverVariable = "RAFTMETRICS_SERVER"

// installedConfig is where the package puts the configuration of this machine's node.
const installedConfig = "/etc/raftmetrics/raftmetrics.conf"

// LoadForCommand is Load for commands. Without CONFIG_FILE it uses the installed configuration; users other than root
// cannot read the token that it names, and continue without it. NODE_ID is not required, so that commands work in the
// shell that started a cluster.
func LoadForCommand(flags map[string]string, variables func(string) string) (Config, error) {
	getenv := func(name string) string {
		if name == "NODE_ID" {
			return cmp.Or(variables(name), "command")
		}
		return variables(name)
	}
	_, err := os.Stat(installedConfig)
	if err != nil || flags[FileOption] != "" || getenv(FileOption) != "" {
		return Load(flags, getenv)
	}
	c, err := Load(flags, func(name string) string {
		if name == FileOption {
			return installedConfig
		}
		return getenv(name)
	})
	if err != nil && os.Geteuid() != 0 {
		return Load(flags, getenv)
	}
	return c, err
}

// Local returns the server that this configuration describes, as commands on this machine reach it.
func (c Config) Local() (client.Server, error) {
	secure, err := c.probeTLS()
	return client.Server{
		URL: c.LocalURL(), Token: c.localToken(access.Read.String()), TokenFor: c.localToken, TLS: secure,
	}, err
}

// isLocal reports whether a URL names this machine.
func (c Config) isLocal(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	advertised, _, _ := net.SplitHostPort(c.AdvertiseAddr)
	return isLoopback(u.Hostname()) || u.Hostname() != "" && (u.Hostname() == c.BindAddr || u.Hostname() == advertised)
}

// ServerOf returns the server that a command connects to. Tokens in files are for the node on this machine, and are
// never sent to another server.
func ServerOf(flags cli.ConnectionFlags, getenv func(string) string) (client.Server, error) {
	server, err := selectServer(flags, getenv)
	if err != nil || (flags.ClientCert == "" && flags.ClientKey == "") {
		return server, err
	}
	if flags.ClientCert == "" {
		return server, fault.Field("--client-key", "is given without --client-cert", "both")
	}
	pair, err := tls.LoadX509KeyPair(flags.ClientCert, cmp.Or(flags.ClientKey, flags.ClientCert))
	if err != nil {
		return server, fault.Field("--client-cert", "cannot be used: "+err.Error(),
			"a certificate in PEM, with its key in the same file or in --client-key")
	}
	if server.TLS == nil {
		server.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	server.TLS.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	return server, nil
}

// ServerToProbe is like ServerOf for a health check, which also has the server's options as flags. It ignores
// RAFTMETRICS_SERVER, so that a container always checks its own node.
func ServerToProbe(
	flags cli.ConnectionFlags, options map[string]string, getenv func(string) string,
) (client.Server, error) {
	if flags == (cli.ConnectionFlags{}) {
		c, err := LoadForCommand(options, getenv)
		if err != nil {
			return client.Server{}, err
		}
		return c.Local()
	}
	return ServerOf(flags, func(name string) string {
		if name == serverVariable {
			return ""
		}
		return cmp.Or(options[name], getenv(name))
	})
}

// selectServer is ServerOf without the client certificate of the flags.
func selectServer(flags cli.ConnectionFlags, getenv func(string) string) (client.Server, error) {
	server := client.Server{URL: flags.Server, Token: flags.Token}
	if server.URL == "" {
		server.URL = getenv(serverVariable)
	}
	if server.URL != "" && !strings.Contains(server.URL, "://") {
		server.URL = "http://" + server.URL
	}
	authorities, err := trustingCAs(flags.CA)
	if err != nil {
		return server, err
	}
	server.TLS = authorities
	if server.URL != "" && server.Token != "" {
		return server, nil
	}
	c, err := LoadForCommand(nil, getenv)
	if err != nil {
		return server, err
	}
	local, err := c.Local()
	if server.URL == "" {
		server.URL = local.URL
		if authorities == nil {
			server.TLS = local.TLS
		}
	}
	switch {
	case server.Token != "":
	case c.isLocal(server.URL):
		server.Token, server.TokenFor = local.Token, local.TokenFor
	case c.Development:
		server.Token = access.DevelopmentToken // which is no secret
	default:
		server.Token = getenv("AUTH_TOKEN")
	}
	return server, err
}

// trustingCAs returns a TLS configuration that trusts the certificates in a file, or nil without a file.
func trustingCAs(path string) (*tls.Config, error) {
	if path == "" {
		return nil, nil //nolint:nilnil // it is Go's default
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fault.Field("--ca", "can't be read: "+err.Error(), "a file with certificates in PEM")
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fault.Field("--ca", "has no certificate", "a file with certificates in PEM")
	}
	return &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}, nil
}
