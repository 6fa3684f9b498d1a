package config

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"syscall"

	"github.com/rs/zerolog"

	"github.com/raftmetrics/raftmetrics/adapters/access"
	"github.com/raftmetrics/raftmetrics/domain/cluster"
	"github.com/raftmetrics/raftmetrics/domain/fault"
)

// completeAccess validates the tokens and the listen address, and sets their defaults.
func completeAccess(c *Config) error {
	if c.AuthTokenFile != "" {
		if c.AuthToken != "" {
			return fault.Field("AUTH_TOKEN_FILE", "is set together with AUTH_TOKEN", "one of the two")
		}
		content, err := readSmall(c.AuthTokenFile)
		if err != nil {
			return invalid("AuthTokenFile", strconv.Quote(c.AuthTokenFile)+" ("+err.Error()+")")
		}
		c.AuthToken = secret(strings.TrimSpace(string(content)))
		if c.AuthToken == "" {
			return invalid("AuthTokenFile", "an empty file")
		}
	}
	if err := errors.Join(completeSecret(c), completeTokens(c), checkTLS(c)); err != nil {
		return err
	}
	if c.AuthToken == "" && c.TokensFile == "" {
		c.Development = true
		c.AuthToken = access.DevelopmentToken
		if c.BindAddr == "" {
			c.BindAddr = "127.0.0.1"
		}
		if !isLoopback(c.BindAddr) {
			return fault.Field("AUTH_TOKEN", "is missing while BIND_ADDR is "+c.BindAddr,
				"a token, or BIND_ADDR on loopback")
		}
	}
	if c.AuthToken != "" && !access.IsToken(string(c.AuthToken)) {
		return invalid("AuthToken", "not usable")
	}
	if c.BindAddr != "" && c.BindAddr != "localhost" {
		if _, err := netip.ParseAddr(c.BindAddr); err != nil {
			return invalid("BindAddr", strconv.Quote(c.BindAddr))
		}
	}
	return nil
}

// completeTokens checks TOKENS_FILE, and that a node of a cluster has tokens for clients and a secret for nodes.
func completeTokens(c *Config) error {
	if c.Role() != cluster.Embedded && c.AuthToken == "" {
		switch {
		case c.TokensFile == "":
			return fault.Field("AUTH_TOKEN", "is missing",
				"a token, the same on every node of the cluster, or TOKENS_FILE")
		case c.ClusterSecret == "":
			return fault.Field("CLUSTER_SECRET", "is missing", "a secret, the same on every node of the cluster")
		}
	}
	if c.TokensFile == "" {
		return nil
	}
	content, err := readSmall(c.TokensFile)
	if err != nil {
		return invalid("TokensFile", strconv.Quote(c.TokensFile)+" ("+err.Error()+")")
	}
	if err := access.NewTokens().Replace(content); err != nil {
		return fault.Newf(fault.Invalid, "invalid_argument", "TOKENS_FILE: %s: %v", c.TokensFile, err)
	}
	return nil
}

// localToken returns the token that commands on this machine use for requests of a scope, or "" if there is none or
// only its digest. From TOKENS_FILE it takes the least privileged one.
func (c Config) localToken(scope string) string {
	if c.AuthToken != "" {
		return string(c.AuthToken)
	}
	content, err := readSmall(c.TokensFile)
	if err != nil { // changed since it was checked
		return ""
	}
	return access.PlaintextToken(content, scope)
}

// secretFlags returns the flags that hold a secret.
func secretFlags(flags map[string]string) (names []string) {
	for f := range reflect.TypeFor[Config]().Fields() {
		if name := f.Tag.Get("env"); f.Type == reflect.TypeFor[secret]() && flags[name] != "" {
			names = append(names, name)
		}
	}
	return names
}

// WarnOfTokens logs a warning for tokens that others may know.
func (c Config) WarnOfTokens(logger zerolog.Logger) {
	switch {
	case c.Development && c.Welcome: // The welcome text mentions it.
	case c.Development:
		logger.Warn().
			Msg("AUTH_TOKEN is not set: the node listens on loopback only, with the documented development token")
	case access.IsPublic(string(c.AuthToken)) && !isLoopback(c.BindAddr):
		logger.Warn().
			Msg("AUTH_TOKEN is the documented development token: everybody who reaches this node may read and delete " +
				"everything; set another one")
	}
	for _, name := range c.secretFlags {
		instead := name + "_FILE"
		if strings.HasPrefix(name, "ALERT_") {
			instead = FileOption
		}
		logger.Warn().
			Msgf("%s is given as a flag, which every user of this machine can see in the list of processes; use %s",
				name, instead)
	}
}

func isLoopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && addr.Unmap().IsLoopback()
}

// ListenAddr returns the address to listen on.
func (c Config) ListenAddr() string {
	return net.JoinHostPort(c.BindAddr, strconv.Itoa(int(c.Port)))
}

// Listen opens the port.
func (c Config) Listen(ctx context.Context) (net.Listener, error) {
	return listen(ctx, c.ListenAddr(), "--port or PORT")
}

func listen(ctx context.Context, address, option string) (net.Listener, error) {
	var how net.ListenConfig
	listener, err := how.Listen(ctx, "tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fault.Newf(fault.Conflict, "port_in_use",
			"another program listens on %s, perhaps a second raftmetrics; stop it, or choose another port with %s",
			address, option)
	}
	return listener, err
}

// LocalURL returns the URL of the server for this machine.
func (c Config) LocalURL() string {
	host := c.BindAddr
	if addr, err := netip.ParseAddr(host); host == "" || err == nil && addr.IsUnspecified() {
		host = "127.0.0.1"
	}
	scheme := "http://"
	if c.TLSCertFile != "" {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(host, strconv.Itoa(int(c.Port)))
}
