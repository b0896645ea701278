package resilience_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/failshut/failshut/resilience"
)

func ExampleDo() {
	guard, err := resilience.NewGuard(resilience.DefaultGuard())
	if err != nil {
		panic(err)
	}
	calls := 0
	_, err = resilience.Do(context.Background(), guard, func(context.Context) (string, error) {
		if calls++; calls == 1 {
			// Nothing was sent, so a retry is safe.
			return "", resilience.Mark(errors.New("connection refused"), resilience.Transient)
		}
		// The server may have received the request, so the error is not marked.
		return "", errors.New("connection reset")
	})
	fmt.Println(err)
	// Output: resilience: gave up after attempt 2 (ambiguous): connection reset
}

func ExampleDoIdempotent() {
	guard, err := resilience.NewGuard(resilience.DefaultGuard())
	if err != nil {
		panic(err)
	}
	calls := 0
	balance, err := resilience.DoIdempotent(context.Background(), guard, func(context.Context) (int, error) {
		if calls++; calls == 1 {
			return 0, errors.New("connection reset")
		}
		return 250, nil
	})
	fmt.Println(balance, err)
	// Output: 250 <nil>
}

func ExampleHedgedRead() {
	guard, err := resilience.NewGuard(resilience.DefaultGuard())
	if err != nil {
		panic(err)
	}
	var calls atomic.Int32
	price := func(ctx context.Context) (string, error) {
		if calls.Add(1) == 21 { // hangs until its hedge succeeds
			<-ctx.Done()
			return "", ctx.Err()
		}
		return "101.25", nil
	}
	for range 20 { // these establish the usual latency
		_, _ = resilience.HedgedRead(context.Background(), guard, price)
	}
	fmt.Println(resilience.HedgedRead(context.Background(), guard, price))
	// Output: 101.25 <nil>
}
