package control

import (
	"context"
	"net/http"
	"strings"
	"time"
)

// request is a pointer to the body R of a request that changes the node.
type request[R any] interface {
	*R
	// bind sets the fields that come from the caller's identity and the URL path, and validates the
	// request.
	bind(m mutation) error
}

// operate decodes and validates a request, and calls do with a timeout. The status is 207 if do is
// unfinished, 202 if the change awaits a second operator's approval, and 200 otherwise.
func operate[R, A any, P request[R]](timeout time.Duration, do func(context.Context, R) (A, bool, error)) change {
	return func(ctx context.Context, m mutation) (int, any, error) {
		var r R
		if err := decodeStrict(m.body, &r); err != nil {
			return 0, nil, err
		}
		if err := P(&r).bind(m); err != nil {
			return 0, nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		answer, done, err := do(ctx, r)
		if err != nil {
			return 0, nil, err
		}
		if !done {
			return http.StatusMultiStatus, answer, nil
		}
		if a, ok := any(answer).(interface{ Waits() bool }); ok && a.Waits() {
			return http.StatusAccepted, answer, nil
		}
		return http.StatusOK, answer, nil
	}
}

// bounded is operate for a change that completes or fails within resetWait, perhaps only in part.
func bounded[R, A any, P request[R]](do func(context.Context, R) (A, error)) change {
	return operate[R, A, P](resetWait, func(ctx context.Context, r R) (A, bool, error) {
		answer, err := do(ctx, r)
		a, partial := any(answer).(interface{ Unfinished() bool })
		return answer, !partial || !a.Unfinished(), err
	})
}

// immediate is operate for a change that does not wait.
func immediate[R, A any, P request[R]](do func(R) (A, error)) change {
	return bounded[R, A, P](func(_ context.Context, r R) (A, error) { return do(r) })
}

// needReason returns a NO_REASON error that names the change if reason is blank.
func needReason(reason, what string) error {
	if strings.TrimSpace(reason) == "" {
		return Precondition("NO_REASON", "%s needs a reason for the audit log", what)
	}
	return nil
}
