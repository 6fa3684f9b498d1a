package plugins

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmetrics/raftmetrics/tests/support/testseed"
)

// tracked is trackHealth in virtual time.
type tracked struct {
	t        *testing.T
	outcomes chan outcome
	health   chan error
	last     error
}

func track(t *testing.T, test func(*tracked)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		k := &tracked{t: t, outcomes: make(chan outcome), health: make(chan error, 10)}
		go trackHealth(t.Context(), k.outcomes, k.health)
		test(k)
	})
}

// expect checks that the health is as wanted after a time, and was nothing else since the last call.
func (k *tracked) expect(after time.Duration, want string) {
	k.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	for len(k.health) > 0 {
		if k.last = <-k.health; fmt.Sprint(k.last) != want {
			break
		}
	}
	if got := fmt.Sprint(k.last); got != want {
		k.t.Fatalf("the health is %s, want %s", got, want)
	}
}

func TestServerThatHangs(t *testing.T) {
	track(t, func(k *tracked) {
		k.expect(time.Minute, errNoResponse.Error())
		k.outcomes <- outcome{}
		k.expect(10*time.Minute, "<nil>")
		k.expect(time.Minute, errNoResponse.Error())
	})
}

func TestCauseIsReplacedWhenItEnds(t *testing.T) {
	track(t, func(k *tracked) {
		unreachable := outcome{err: errors.New("unreachable"), vague: true}
		k.outcomes <- unreachable
		k.expect(0, "unreachable")
		k.outcomes <- outcome{err: errors.New("unknown authority")}
		k.outcomes <- unreachable
		k.expect(2*time.Minute, "unknown authority")
		k.outcomes <- unreachable
		k.expect(5*time.Minute, "unreachable") // Time alone ends no failure.
		k.outcomes <- outcome{}
		k.expect(0, "<nil>")
	})
}

// TestOneDeniedInformerAmongOthers retries as client-go does, while another informer keeps succeeding.
func TestOneDeniedInformerAmongOthers(t *testing.T) {
	for _, seed := range testseed.Range(t, 20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			track(t, func(k *tracked) {
				random := rand.New(rand.NewPCG(seed, 0))
				delay := 800 * time.Millisecond
				for range 30 {
					k.outcomes <- outcome{err: errors.New("denied")}
					k.outcomes <- outcome{}
					k.expect(delay+time.Duration(random.Int64N(int64(delay))), "denied")
					delay = min(2*delay, 30*time.Second)
				}
				k.expect(time.Minute, "<nil>")
			})
		})
	}
}
