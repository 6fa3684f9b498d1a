package scrape

import (
	"context"
	"errors"
	"slices"

	"github.com/prometheus/prometheus/storage"

	"github.com/raftmetrics/raftmetrics/ports/panics"
)

// contain turns a panic of do into its error. subject names the target or task for the log.
func (s *Scraper) contain(subject string, do func() error) error {
	return s.logPanic(subject, panics.Catch(do))
}

// logPanic logs the stack of a panic, and returns its error without the stack. Other errors pass unchanged.
func (s *Scraper) logPanic(subject string, err error) error {
	if !errors.Is(err, panics.ErrPanic) {
		return err
	}
	s.c.Logger.Error("scraping panicked", "subject", subject, "err", err)
	return panics.ErrPanic
}

// commitAll is the storage's CommitAll. A panic that it does not attribute to one appender fails all of them.
func (s *Scraper) commitAll(appenders []storage.AppenderV2) (errs []error) {
	if err := s.contain("commit", func() error { errs = s.c.Storage.CommitAll(appenders); return nil }); err != nil {
		return slices.Repeat([]error{err}, len(appenders))
	}
	for i, err := range errs {
		errs[i] = s.logPanic("commit", err)
	}
	return errs
}

// run scrapes until ctx ends. Its commits continue until store ends, even if another node owns the target by then.
// After a panic the target is down, and the loop starts over in the next slot.
func (l *loop) run(ctx, store context.Context) {
	defer close(l.ended)
	defer l.steps.Close()
	for ctx.Err() == nil {
		if err := l.s.contain(l.url, func() error { l.followSchedule(ctx, store); return nil }); err != nil {
			now := l.s.now()
			l.former = l.stored()
			l.cache = newCache()
			l.done = now
			l.recordScrape(now, 0, counts{}, err)
		}
	}
}
