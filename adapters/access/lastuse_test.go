package access

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestLastUseFollowsTheToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started, tokens := time.Now(), NewTokens()
		load := func(text string) {
			if err := tokens.Replace([]byte(text)); err != nil {
				t.Fatal(err)
			}
		}
		use := func(token string) time.Time {
			time.Sleep(time.Minute)
			c, _ := tokens.Find(token, time.Now)
			c.RecordUse()
			return time.Unix(time.Now().Unix(), 0)
		}
		tokens.AddAdmin("root", "first-admin")
		load("agent write 'old-token'\nnext admin second-admin")
		use("first-admin")
		agent := use("old-token")
		admin := use("second-admin")
		load("")
		load("agent write new-token\nagent write 'old-token' requests-at-once=5")
		tokens.ReplaceAdmin("root", "second-admin")
		want := []Use{{"root", 0, "admin", admin}, {"agent", 1, "write", time.Time{}}, {"agent", 2, "write", agent}}
		if got, since := tokens.Uses(); !slices.Equal(got, want) || !since.Equal(started) {
			t.Errorf("Uses=%v since %v, want %v since %v", got, since, want, started)
		}
	})
}
