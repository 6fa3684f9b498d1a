package config

import (
	"os"
	"regexp"
	"slices"
)

// The store's options have the names of the AWS SDK's variables. The SDK, which Alertmanager's SNS integration uses,
// reads them from the process for each message, and takes the endpoint for that of every service.
const (
	endpointVariable    = "AWS_ENDPOINT_URL"
	snsEndpointVariable = "AWS_ENDPOINT_URL_SNS"
	keyIDVariable       = "AWS_ACCESS_KEY_ID"
)

var keyVariables = []string{keyIDVariable, "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"}

var (
	// amazonKey matches the IDs of Amazon's long-term and temporary keys.
	amazonKey = regexp.MustCompile(`^A[KS]IA[A-Z0-9]{16}$`)
	// amazonEndpoint matches the addresses of Amazon's services.
	amazonEndpoint = regexp.MustCompile(`(?i)^https?://[^/]*\.(amazonaws\.(com|com\.cn|eu)|api\.aws)\.?(:\d+)?(/|$)`)
	// snsEndpoint matches the addresses of SNS, which are no store's.
	snsEndpoint = regexp.MustCompile(`(?i)^https?://([^/]*\.)?sns(-fips)?\.`)
)

// RememberStoreVariables returns a getenv that HideStoreVariables does not affect, for reloads.
func RememberStoreVariables(getenv func(string) string) func(string) string {
	values := map[string]string{endpointVariable: getenv(endpointVariable)}
	for _, name := range keyVariables {
		values[name] = getenv(name)
	}
	return func(name string) string {
		if value, ok := values[name]; ok {
			return value
		}
		return getenv(name)
	}
}

// HideStoreVariables removes from the process' environment what is meant for the store alone. restore puts it back, for
// a process that replaces this one.
func (c Config) HideStoreVariables() (restore func()) {
	hidden := map[string]string{}
	for _, name := range c.storeVariables {
		if value, ok := os.LookupEnv(name); ok {
			hidden[name] = value
			_ = os.Unsetenv(name) // It fails only for an invalid name.
		}
	}
	return func() {
		for name, value := range hidden {
			_ = os.Setenv(name, value) // It was set before.
		}
	}
}

// findStoreVariables returns the variables that are meant for the store alone. A key that SNS may accept is not.
func (c Config) findStoreVariables(getenv func(string) string) (names []string) {
	if c.S3Endpoint == "" || snsEndpoint.MatchString(c.S3Endpoint) {
		return nil
	}
	if getenv(endpointVariable) == c.S3Endpoint {
		names = append(names, endpointVariable)
	}
	isStoreKey := c.S3AccessKeyID != "" && getenv(keyIDVariable) == c.S3AccessKeyID
	isForeignKey := isForeign(c.S3Endpoint) && !amazonKey.MatchString(c.S3AccessKeyID)
	if isStoreKey && isForeignKey && !isForeign(getenv(snsEndpointVariable)) {
		names = append(names, keyVariables...)
	}
	return names
}

// isForeign reports whether an address is that of another provider than Amazon.
func isForeign(endpoint string) bool { return endpoint != "" && !amazonEndpoint.MatchString(endpoint) }

// KeyForSNS returns the key that HideStoreVariables hides, if the address is another provider's. Such providers have
// one key for their store and their imitation of SNS.
func (c Config) KeyForSNS(apiURL string) (id, secret string) {
	if isForeign(apiURL) && slices.Contains(c.storeVariables, keyIDVariable) {
		return c.S3AccessKeyID, string(c.S3SecretKey)
	}
	return "", ""
}
