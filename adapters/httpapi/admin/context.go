package admin

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/raftmetrics/raftmetrics/adapters/format/params"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/admission"
	"github.com/raftmetrics/raftmetrics/adapters/httpapi/response"
)

// Timeouts of administrative requests.
const (
	// TimeoutDefault is the default timeout of administrative requests. Requests that flush default to
	// TimeoutMax instead.
	TimeoutDefault = time.Minute
	// TimeoutMax bounds the timeout parameter of administrative requests.
	TimeoutMax = 15 * time.Minute
	// VerifyTimeoutMax bounds that of a verification instead, which reads all replicas completely.
	VerifyTimeoutMax = 7 * 24 * time.Hour
	// testAlertTimeout is the default for a test alert. It lets three nodes in turn wait for a receiver that hangs.
	testAlertTimeout = 3 * time.Minute
	// adminMargin is the time allowed for sending the response to an administrative request.
	adminMargin = 15 * time.Second
)

// serveAdmin serves an administrative request: it calls run and responds with the result, converted by toJSON.
func serveAdmin[T, J any](
	x *response.Exchange, r *http.Request, run func(context.Context) (T, error), toJSON func(T) J,
) error {
	ctx, cancel, err := adminContext(x, r)
	if err != nil {
		return err
	}
	defer cancel()
	value, err := run(ctx)
	if err != nil {
		return err
	}
	return x.SendValue(r, http.StatusOK, toJSON(value))
}

// removeNamed serves an administrative request that removes the object named in the path.
func removeNamed(
	x *response.Exchange, r *http.Request, vars map[string]string, remove func(context.Context, string) error,
) error {
	name, err := pathName(vars)
	if err != nil {
		return err
	}
	ctx, cancel, err := adminContext(x, r)
	if err != nil {
		return err
	}
	defer cancel()
	if err := remove(ctx, name); err != nil {
		return err
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}

// adminContext returns the context of an administrative request, whose default timeout is longer than that of other
// requests.
func adminContext(x *response.Exchange, r *http.Request) (context.Context, context.CancelFunc, error) {
	return adminContextWithDefault(x, r, TimeoutDefault)
}

// adminContextWithDefault is like adminContext with a different default timeout.
func adminContextWithDefault(
	x *response.Exchange, r *http.Request, fallback time.Duration,
) (context.Context, context.CancelFunc, error) {
	p, err := params.Parse(r, "timeout")
	if err != nil {
		return nil, nil, err
	}
	return adminContextFromParams(x, p, r, fallback)
}

// adminContextFromParams is like adminContextWithDefault for a request whose parameters are already parsed.
func adminContextFromParams(
	x *response.Exchange, p params.Params, r *http.Request, fallback time.Duration,
) (context.Context, context.CancelFunc, error) {
	timeout, err := p.Timeout()
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := longContext(x, r, min(cmp.Or(timeout, fallback), TimeoutMax))
	return ctx, cancel, nil
}

// longContext returns the request's context with a timeout that may exceed the connection's.
func longContext(x *response.Exchange, r *http.Request, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout > admission.WriteMargin-adminMargin {
		// The connection's deadline is meant for queries. This fails only in tests without a connection.
		_ = http.NewResponseController(x).SetWriteDeadline(time.Now().Add(timeout + adminMargin))
	}
	return context.WithTimeout(r.Context(), timeout)
}
