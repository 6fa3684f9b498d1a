package router

import (
	"slices"

	"github.com/prometheus/alertmanager/config"
	commonconfig "github.com/prometheus/common/config"
)

// SNSKeys has the credentials that the AWS SDK does not find in the environment, because they are not Amazon's.
type SNSKeys interface {
	// KeyForSNS returns the key for an api_url, or empty strings.
	KeyForSNS(apiURL string) (id, secret string)
}

// withSNSKeys returns a copy of a receiver, with keys for the sns_configs that name no credentials.
func withSNSKeys(r config.Receiver, keys SNSKeys) config.Receiver {
	r.SNSConfigs = slices.Clone(r.SNSConfigs)
	for i, original := range r.SNSConfigs {
		if keys == nil || original.Sigv4.AccessKey != "" || original.Sigv4.Profile != "" {
			continue
		}
		c := *original
		id, secret := keys.KeyForSNS(c.APIUrl)
		c.Sigv4.AccessKey = id
		c.Sigv4.SecretKey = commonconfig.Secret(secret)
		r.SNSConfigs[i] = &c
	}
	return r
}
