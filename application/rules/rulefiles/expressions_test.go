package rulefiles_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/mock/gomock"

	"github.com/raftmetrics/raftmetrics/domain/fault"
	"github.com/raftmetrics/raftmetrics/ports/outbound"
)

// checker rejects the expressions that begin with "wrong", and waits in vain for the samples of "slow".
type checker struct{}

func (checker) CheckExpression(ctx context.Context, expression string) error {
	if expression == "slow" {
		<-ctx.Done()
	}
	if strings.HasPrefix(expression, "wrong") {
		return fault.New(fault.Invalid, "invalid_query", "write it otherwise")
	}
	return nil
}

func TestOnlyNewExpressionsAreChecked(t *testing.T) {
	f := func(stored, added string, isRejected bool) {
		t.Helper()
		r := newRig(t)
		r.appendGroups()
		r.parser.Check("api/a", gomock.Any())
		r.documents.Fence(gomock.Any())
		r.documents.Get(kind, "a").Return(file("a", stored), nil).Times(2)
		if !isRejected {
			r.documents.Put(gomock.Any(), gomock.Any()).Times(2)
		}
		_, _, errFile := r.SetFile(t.Context(), "a", []byte(stored+added))
		_, errGroup := r.SetGroup(t.Context(), "a", []byte(added))
		for _, err := range []error{errFile, errGroup} {
			namesRule := err != nil && fault.From(err).Code() == "invalid_rules" &&
				strings.HasSuffix(fault.From(err).Message(), `rule "A": write it otherwise`)
			if (err != nil) != isRejected || namesRule != isRejected {
				t.Errorf("adding %q to %q: %v, want rejected = %v", added, stored, err, isRejected)
			}
		}
	}
	f("right", ",wrong", true)
	f("wrong", " and changed", true)
	f("wrong", ",right", false)
	f("wrong", ", wrong\n", false)
}

func TestSlowSamplesLeaveTimeToSave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.parser.Check("api/a", gomock.Any())
		r.documents.Get(kind, "a").Return(outbound.Document{}, errUnknown)
		r.documents.Put(gomock.Any(), gomock.Any()).DoAndReturn(
			func(ctx context.Context, d outbound.Document) (outbound.Document, error) { return d, ctx.Err() })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, _, err := r.SetFile(ctx, "a", []byte("slow")); err != nil {
			t.Error(err)
		}
	})
}
