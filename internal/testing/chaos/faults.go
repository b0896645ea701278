package main

import (
	"context"
	"time"
)

// fault is something that happens to a cluster. Each row reads as a sentence.
type fault struct {
	name  string
	to    func(ctx context.Context, c *cluster) ([]*node, error) // whom it happens to
	harm  harm
	lasts time.Duration

	before  func(ctx context.Context, c *cluster) error // what it takes before anything runs
	tripped bool                                        // somebody shuts the firm while it lasts
	forGood bool                                        // who was hit does not come back
}

// String returns its name.
func (f fault) String() string { return f.name }

var faults = []fault{
	{name: "the leader is killed", to: theLeader, harm: killed, lasts: 3 * time.Second},
	{name: "a follower is gone, and another takes over", to: aFollower, harm: replaced, lasts: 2 * time.Second, forGood: true},
	{name: "the leader sleeps for 2 s", to: theLeader, harm: asleep, lasts: 2 * time.Second},
	{name: "the leader is cut off from the others", to: theLeader, harm: losing(fromNodes, toNodes), lasts: 3 * time.Second},
	{name: "the leader does not hear the others", to: theLeader, harm: losing(fromNodes, nothing), lasts: 3 * time.Second},
	{name: "the others do not hear the leader", to: theLeader, harm: losing(nothing, toNodes), lasts: 3 * time.Second},
	{name: "three of ten packets are lost", to: everybody, harm: losing(threeOfTen, nothing), lasts: 5 * time.Second},
	{name: "all between nodes is 30 ms late", to: everybody, harm: late("30ms"), lasts: 5 * time.Second, before: throughProxy},
	{name: "the leader is cut off from the exchange", to: theLeader, harm: losing(fromExchange, toExchange), lasts: 5 * time.Second},
	{name: "two of three are cut off", to: theFollowers, harm: losing(fromNodes, toNodes), lasts: 3 * time.Second},
	{name: "two of three are cut off, and somebody trips", to: theFollowers, harm: losing(fromNodes, toNodes), lasts: 3 * time.Second, tripped: true},
	{name: "a follower's disk fails", to: aFollower, harm: thenReset(syncing("error=EIO")), lasts: 3 * time.Second},
	{name: "the leader's disk hangs", to: theLeader, harm: thenReset(syncing("delay_enter=60s")), lasts: 4 * time.Second},
	{name: "a follower's disk is full", to: aFollower, harm: filled, lasts: 3 * time.Second, before: smallDisks},
	{name: "the leader's disk is full, and it trips", to: theLeader, harm: thenReset(filledAndTripped), lasts: 2 * time.Second, before: smallDisks},
	{name: "a bit of a follower's log is another", to: aFollower, harm: bent("raft/wal/*.wal", acknowledged), lasts: 2 * time.Second, forGood: true},
	{
		name: "a bit of a follower's snapshot is another", to: aFollower, harm: bent("raft/snapshots/*[0-9]/state.bin", middle), lasts: 2 * time.Second,
		before: oftenKept, forGood: true,
	},
	{name: "each node is restarted in turn", to: everybody, harm: inTurn},
}

func theLeader(ctx context.Context, c *cluster) ([]*node, error) {
	leader, err := c.leads(ctx)
	return []*node{leader}, err
}

func theFollowers(ctx context.Context, c *cluster) (out []*node, err error) {
	leader, err := c.leads(ctx)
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

func everybody(_ context.Context, c *cluster) ([]*node, error) { return c.nodes, nil }
