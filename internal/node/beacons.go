package node

import (
	"context"
	"time"

	"github.com/failshut/failshut/actors"
	"github.com/failshut/failshut/cluster/link"
	"github.com/failshut/failshut/risk"
)

const (
	beaconEvery = 100 * time.Millisecond
	beaconOld   = time.Second // then nothing of it is shown
)

// heard is what another node last said of itself.
type heard struct {
	link.Beacon
	at int64 // instant
}

// shine tells the others how this node is until ctx ends. No promise rests on it, so what does not leave is not told again.
func (p *Peers) shine(ctx context.Context, out actors.Outside) error {
	for {
		b := p.beacon()
		for _, other := range p.link.Peers() {
			if other.Up {
				_ = p.link.Send(other.Node, b)
			}
		}
		if err := out.Until(ctx, out.Now().Add(beaconEvery)); err != nil {
			return err
		}
	}
}

// beacon is how this node is now.
func (p *Peers) beacon() link.Beacon {
	now, m := p.n.Now(), p.n.Desk.Machine()
	b := link.Beacon{DiskAge: p.member.Load().StoreAge(now.Mono)}
	b.Applied, _ = m.Applied()
	b.DigestAt, b.Digest = m.Newest()
	if c := p.n.journal.Load(); c != nil {
		if free, known := c.log.Free(); known {
			b.Free = uint64(max(1, free)) // 0: it is not known
		}
	}
	gate := p.n.Desk.Gatez(now, "")
	b.Mode, b.PermissionLeft = uint8(gate.Mode), time.Duration(gate.Permission.LeftMS)*time.Millisecond
	return b
}

// Beacon notes how another node is.
func (p *Peers) Beacon(from string, b link.Beacon) {
	at := p.n.Now().Mono
	p.mu.Lock()
	defer p.mu.Unlock()
	p.beacons[from] = heard{b, at}
}

// beaconOf returns how a node is, itself included, if it has said so a moment ago.
func (p *Peers) beaconOf(id string) (b link.Beacon, known bool) {
	if id == p.id {
		return p.beacon(), true
	}
	now := p.n.Now().Mono
	p.mu.Lock()
	defer p.mu.Unlock()
	h, ok := p.beacons[id]
	return h.Beacon, ok && now-h.at <= int64(beaconOld)
}

// PeerHealth is what a beacon says, as people read it. What is not known is null.
type PeerHealth struct {
	AppliedIndex   *uint64 `json:"applied_index"`
	DigestOK       *bool   `json:"digest_ok"` // its state is this node's, behind the newest entry that both have summed
	DiskWriteAgeMS *int64  `json:"disk_write_age_ms"`
	FreeBytes      *uint64 `json:"free_bytes"`
	Mode           *string `json:"mode"` // of its gates together
}

func (p *Peers) HealthOf(id string) (c PeerHealth) {
	b, known := p.beaconOf(id)
	if !known {
		return c
	}
	age, mode := b.DiskAge.Milliseconds(), risk.Mode(b.Mode).String()
	c = PeerHealth{AppliedIndex: &b.Applied, DiskWriteAgeMS: &age, Mode: &mode}
	if same, both := p.n.Desk.Machine().Agrees(b.DigestAt, b.Digest); both {
		c.DigestOK = &same
	}
	if b.Free > 0 {
		c.FreeBytes = &b.Free
	}
	return c
}
