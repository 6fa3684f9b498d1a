package config

import (
	"os"
	"slices"
	"testing"
)

func TestStoreVariablesAreHidden(t *testing.T) {
	const (
		amazon, other = "https://s3.eu-west-1.amazonaws.com", "https://store.example"
		amazonID      = "AKIAIOSFODNN7EXAMPLE"
	)
	type variables = map[string]string
	all := append([]string{endpointVariable}, keyVariables...)
	f := func(environment, flags variables, want ...string) {
		t.Helper()
		for _, name := range append(all, snsEndpointVariable) {
			t.Setenv(name, environment[name])
		}
		getenv := RememberStoreVariables(os.Getenv)
		c, err := Load(flags, getenv)
		if err != nil {
			t.Fatal(err)
		}
		restore := c.HideStoreVariables()
		for _, name := range all {
			if _, set := os.LookupEnv(name); set == slices.Contains(want, name) || getenv(name) != environment[name] {
				t.Errorf(
					"%v: %s is set=%v, and %q for a reload; want %v hidden",
					environment,
					name,
					set,
					getenv(name),
					want,
				)
			}
		}
		restore()
		for _, name := range all {
			if got := os.Getenv(name); got != environment[name] {
				t.Errorf("%v: a restart gets %s=%q", environment, name, got)
			}
		}
		for address, foreign := range map[string]bool{"": false, "https://sns.eu-west-1.amazonaws.com": false, other: true} {
			if id, _ := c.KeyForSNS(address); (id != "") != (foreign && slices.Contains(want, keyIDVariable)) {
				t.Errorf("%v: SNS at %q gets the key %q", environment, address, id)
			}
		}
	}
	f(variables{keyIDVariable: "key"}, nil)
	f(variables{keyIDVariable: "key", endpointVariable: other}, nil, all...)
	f(variables{keyIDVariable: "key", endpointVariable: amazon}, nil, endpointVariable)
	f(variables{keyIDVariable: "key", endpointVariable: amazon + ".example"}, nil, all...)
	f(variables{keyIDVariable: amazonID, endpointVariable: other}, nil, endpointVariable)
	f(variables{keyIDVariable: "key", endpointVariable: other, snsEndpointVariable: other}, nil, endpointVariable)
	f(variables{keyIDVariable: "key", endpointVariable: "https://vpce-1.sns.eu-west-1.vpce.amazonaws.com"}, nil)
	f(variables{keyIDVariable: "key"}, variables{endpointVariable: other}, keyVariables...)
	f(variables{keyIDVariable: "key"}, variables{endpointVariable: other, keyIDVariable: "store"})
}
