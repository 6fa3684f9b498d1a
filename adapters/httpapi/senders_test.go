package httpapi

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"
)

func TestEachRejectedSenderIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rg := newRig(t, nil)
		send := func(remote, forwarded string) {
			r := request("POST", "/write", "m value=1", "Authorization", "Token revoked", "X-Forwarded-For", forwarded)
			r.RemoteAddr = remote
			rg.do(r)
		}
		f := func(text string, want int) {
			t.Helper()
			if got := strings.Count(rg.log.String(), text); got != want {
				t.Errorf("%d lines have %s, want %d", got, text, want)
			}
		}
		for port := range 10 * sampledLinesMax {
			send(fmt.Sprint("192.0.2.1:", port), "")
		}
		for host := range 2 * namedSendersMax {
			send("192.0.2.2:1", fmt.Sprint("2001:db8::", host))
		}
		f(`"sender":"192.0.2.1"`, 1)
		f(`"sender":"2001:db8::500 via 192.0.2.2"`, 1)
		f("\n", namedSendersMax+sampledLinesMax)
		time.Sleep(namedSendersPeriod)
		send("192.0.2.1:1", "")
		f(`"sender":"192.0.2.1"`, 2)
		rg.do(request("POST", "/api/v1/push", ""))
		f(`"sender":"192.0.2.1"`, 3)
	})
}

func TestTokensShowOnlyAllowedUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rg := newRig(t, func(c *Config) {
			if err := c.Tokens.Replace([]byte("a read old-token\na read new-token")); err != nil {
				t.Fatal(err)
			}
		})
		rg.health.EXPECT().Health(gomock.Any()).AnyTimes().Return(healthy)
		time.Sleep(time.Minute)
		rg.do(request("GET", "/tokens", "", "Authorization", "Bearer old-token"))
		rg.do(request("GET", "/health", "", "Authorization", "Bearer new-token"))
		var tr transcript
		r := request("GET", "/tokens", "")
		tr.add(r, "", rg.do(r))
		golden(t, "tokens.txt", tr.String())
	})
}
