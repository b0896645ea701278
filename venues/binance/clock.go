package binance

import "time"

// Socket timeouts and Binance's waits run on the system clock. Request timestamps use Env.Now.

func now() time.Time { return time.Now() }

func after(d time.Duration) <-chan time.Time { return time.After(d) }
