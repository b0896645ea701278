package main

import (
	"context"
	"errors"
	"slices"
	"time"
)

// fault is one failure scenario.
type fault struct {
	name   string
	to     func(ctx context.Context, c *cluster) ([]*node, error) // selects the affected nodes
	inject injector
	lasts  time.Duration
	// recovers is the time after which every account must trade and have its stops, although the fault
	// continues for lasts. If it is 0, that is required only after the fault.
	recovers time.Duration

	before    func(ctx context.Context, c *cluster) error // optional setup before the cluster starts
	tripped   bool                                        // trip the firm-wide kill switch during the fault
	permanent bool                                        // the affected nodes never return
	planned   bool                                        // the fault includes a trip or a clean shutdown, which cancels stops
	lossLimit bool                                        // a loss limit turns all accounts REDUCE_ONLY before the fault

	keepsOrders bool // no node may cancel an order because of the fault
}

// String returns the fault's name.
func (f fault) String() string { return f.name }

// Values of fault.recovers.
const (
	byFailover = 4 * time.Second
	byYield    = 6 * time.Second
	byTimeout  = 9 * time.Second // a yield after missed heartbeats of the session or feed
)

var faults = []fault{
	{name: "the leader is killed", to: theLeader, inject: killed, lasts: 3 * time.Second, keepsOrders: true},
	{name: "the leader is killed after a loss limit", to: theLeader, inject: killed, lasts: 3 * time.Second, lossLimit: true},
	{name: "a follower is killed, and its orders stay", to: aFollower, inject: killed, lasts: time.Second, before: withoutCancelOnDisconnect},
	{
		name: "a follower is gone, and another takes over", to: aFollower, inject: replaced, lasts: 2 * time.Second, permanent: true,
		before: withoutCancelOnDisconnect, keepsOrders: true,
	},
	{name: "the leader is paused for 2 s", to: theLeader, inject: paused, lasts: 2 * time.Second, keepsOrders: true},
	{name: "the leader is cut off from the others", to: theLeader, inject: dropping(fromNodes, toNodes), lasts: 3 * time.Second, keepsOrders: true},
	{name: "the leader receives nothing from its peers", to: theLeader, inject: dropping(fromNodes, nothing), lasts: 3 * time.Second, recovers: byFailover},
	{name: "the leader cannot send to its peers", to: theLeader, inject: dropping(nothing, toNodes), lasts: 3 * time.Second, recovers: byFailover},
	{name: "30% of packets are lost", to: allNodes, inject: thenRetryFeeds(dropping(threeOfTen, nothing)), lasts: 5 * time.Second},
	{name: "traffic between nodes is delayed by 30 ms", to: allNodes, inject: delayed("30ms"), lasts: 5 * time.Second, before: throughProxy},
	{name: "the leader is cut off from the exchange", to: theLeader, inject: thenRetryFeeds(dropping(fromExchange, toExchange)), lasts: 3 * time.Second, recovers: byTimeout},
	{name: "a follower loses its order route", to: aFollower, inject: routeLost, lasts: 3 * time.Second, recovers: byTimeout},
	{name: "a follower loses its feed", to: aFollower, inject: feedLost, lasts: 3 * time.Second, recovers: byTimeout},
	{name: "each node pauses for 0.7 s in turn", to: allNodes, inject: pausedInTurn, lasts: 3 * time.Second, recovers: byFailover},
	{
		name: "pair: no route, and a standby without a feed", to: theLeaderAndItsStandby, inject: pair(routeLost, feedLost),
		lasts: 3 * time.Second, recovers: byTimeout, before: twoStandbys,
	},
	{
		name: "pair: a one-way link, and a full standby disk", to: theLeaderAndItsStandby, inject: pair(dropping(nothing, toNodes), fillDisk),
		lasts: 3 * time.Second, recovers: byTimeout,
		before: func(ctx context.Context, c *cluster) error {
			return errors.Join(twoStandbys(ctx, c), smallDisks(ctx, c))
		},
	},
	{name: "two of three are cut off", to: theFollowers, inject: cutOffInTurn, lasts: 3 * time.Second},
	{
		name: "two of three are cut off during a trip", to: theFollowers, inject: cutOffInTurn, lasts: 3 * time.Second,
		tripped: true,
	},
	{name: "a follower's disk fails", to: aFollower, inject: thenRestart(faultySync("error=EIO")), lasts: 3 * time.Second, recovers: byYield},
	{name: "a follower's disk is slow", to: aFollower, inject: faultySync("delay_enter=600ms"), lasts: 3 * time.Second, recovers: byYield},
	{name: "the leader's disk hangs", to: theLeader, inject: faultySync("delay_enter=60s"), lasts: 3 * time.Second, recovers: byFailover},
	{name: "a follower's disk is full", to: aFollower, inject: fillDisk, lasts: 3 * time.Second, recovers: byYield, before: smallDisks},
	{name: "the leader's disk is full, and it trips", to: theLeader, inject: thenReset(fillDiskAndTrip), lasts: 2 * time.Second, before: smallDisks, planned: true},
	{name: "a bit flips in a follower's log", to: aFollower, inject: bitFlip("raft/wal/*.wal", acknowledged), lasts: 2 * time.Second, permanent: true},
	{
		name: "a bit flips in a follower's snapshot", to: aFollower, inject: bitFlip("raft/snapshots/*[0-9]/state.bin", middle), lasts: 2 * time.Second,
		before: frequentSnapshots, permanent: true,
	},
	{name: "each node is restarted in turn", to: allNodes, inject: rollingRestart, planned: true},
}

func theLeader(ctx context.Context, c *cluster) ([]*node, error) {
	leader, err := c.findLeader(ctx)
	return []*node{leader}, err
}

func theLeaderAndItsStandby(ctx context.Context, c *cluster) ([]*node, error) {
	leader, err := c.findLeader(ctx)
	return []*node{leader, c.nodes[(slices.Index(c.nodes, leader)+1)%len(c.nodes)]}, err
}

func theFollowers(ctx context.Context, c *cluster) (out []*node, err error) {
	leader, err := c.findLeader(ctx)
	for _, n := range c.nodes {
		if n != leader {
			out = append(out, n)
		}
	}
	return out, err
}

func aFollower(ctx context.Context, c *cluster) ([]*node, error) {
	followers, err := theFollowers(ctx, c)
	return followers[:1], err
}

func allNodes(_ context.Context, c *cluster) ([]*node, error) { return c.nodes, nil }
