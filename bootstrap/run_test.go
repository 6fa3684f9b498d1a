package bootstrap

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestShutdownHasADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for takes, want := range map[time.Duration]error{30 * time.Second: io.EOF, time.Minute: errShutdownHangs} {
			got := awaitShutdown(func() error {
				time.Sleep(takes)
				return io.EOF
			})
			if !errors.Is(got, want) {
				t.Errorf("a shutdown of %v: %v, want %v", takes, got, want)
			}
		}
		time.Sleep(time.Minute)
	})
}
