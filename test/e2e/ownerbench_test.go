package e2e_test

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

var (
	ownerRounds = flag.Int("owner-rounds", 0, "samples for each row of TestOwnerBenchmark")
	ownerRows   = flag.String("owner-rows", "kill,move,sync,memory,route,feed,horizon,config", "rows of TestOwnerBenchmark")
	ownerOrders = flag.String("owner-orders", "1000,100000,1000000", "filled orders before the rows kill, move, sync and memory")
	ownerTraded = flag.Int("owner-traded", 3000, "how many of those orders the exchange fills; the others are written to the journal beforehand")
)

// movedOrders is the only history at which moves are timed together with kills. Each sample waits
// for a replay.
const movedOrders = 100_000

// TestOwnerBenchmark times the changes of owner of an account with ten strategies, by the exchange's ledger.
func TestOwnerBenchmark(t *testing.T) {
	if *ownerRounds == 0 {
		t.Skip("run make bench-owner")
	}
	wanted := func(row string) bool { return slices.Contains(strings.Split(*ownerRows, ","), row) }
	for text := range strings.SplitSeq(*ownerOrders, ",") {
		if !wanted("kill") && !wanted("move") && !wanted("sync") && !wanted("memory") {
			break
		}
		t.Run(text, func(t *testing.T) {
			count, err := strconv.Atoi(text)
			if err != nil {
				t.Fatal(err)
			}
			b := openOwnerBench(t, "", count-*ownerTraded)
			b.fill(min(count, *ownerTraded))
			if wanted("memory") {
				b.logMemory(count, "first owner")
			}
			if wanted("move") && (count == movedOrders || !wanted("kill")) {
				b.sample(fmt.Sprintf("move after %d orders, last order to first", count), b.timeMove)
				if wanted("memory") {
					b.logMemory(count, "after the moves")
				}
			}
			if wanted("sync") {
				b.sample(fmt.Sprintf("move after %d orders, no standby in sync", count), b.timeUnprotected)
			}
			if wanted("kill") {
				b.sample(fmt.Sprintf("kill -9 after %d orders, to the first fill", count), b.timeKill(filledEvent))
			}
			b.judge()
		})
	}
	for _, row := range []string{"route", "feed", "horizon"} {
		if !wanted(row) {
			continue
		}
		t.Run(row, func(t *testing.T) {
			if row != "horizon" {
				t.Parallel() // they mostly wait
			}
			b := openOwnerBench(t, row, 0)
			if row == "horizon" {
				b.sample("kill -9 in horizon mode, until the stop is back", b.timeKill(stopEvent))
			} else {
				b.sample("loss of the "+row+", to the standby's first order", b.timeLoss)
			}
			b.judge()
		})
	}
}

func (b *ownerBench) sample(row string, measure func(owner string) time.Duration) {
	var all []time.Duration
	began := time.Now()
	for range *ownerRounds {
		all = append(all, measure(b.settle()).Round(time.Millisecond))
	}
	sorted := slices.Sorted(slices.Values(all))
	b.t.Logf("RESULT %s: median %v, maximum %v of %v, in %.0f s", row, sorted[len(all)/2], sorted[len(all)-1], all, time.Since(began).Seconds())
}

func (b *ownerBench) timeKill(until venueEventKind) func(string) time.Duration {
	return func(owner string) time.Duration {
		began := b.beginFault()
		b.kill(owner)
		took := b.first(until, owner).Sub(began)
		b.restart(owner)
		b.loading = loading{loadedCopy, 1}
		return took
	}
}

func (b *ownerBench) timeMove(owner string) time.Duration {
	last := b.beginFault()
	b.done = append(b.done, takenOver{})
	b.moveAway(owner)
	b.loading = loading{loadedJournal, 1}
	first := b.first(orderEvent, owner)
	for _, e := range b.ledger.events {
		if e.kind == orderEvent && e.node == owner {
			last = e.at
		}
	}
	return first.Sub(last)
}

// timeLoss ends the owner's proxy. It then restarts that node, which is barred from the account for a while.
func (b *ownerBench) timeLoss(owner string) time.Duration {
	began := b.beginFault()
	b.must(b.proxies[owner].Process.Kill())
	took := b.first(orderEvent, owner).Sub(began)
	b.kill(owner)
	b.startProxy(owner, b.proxies[owner].Args[1:]...)
	b.restart(owner)
	return took
}

// logMemory compares the median resident sizes of a few seconds.
func (b *ownerBench) logMemory(count int, when string) {
	owner, sizes := b.settle(), map[string][]float64{}
	for range *ownerRounds {
		<-time.After(300 * time.Millisecond)
		for id := range b.nodes {
			sizes[id] = append(sizes[id], b.residentMiB(id))
		}
	}
	median := func(id string) float64 { return slices.Sorted(slices.Values(sizes[id]))[*ownerRounds/2] }
	for id := range b.nodes {
		if id != owner {
			b.t.Logf("RESULT memory after %d orders, %s: standby %.0f MiB, owner %.0f MiB, ratio %.2f", count, when, median(id), median(owner), median(id)/median(owner))
		}
	}
}
