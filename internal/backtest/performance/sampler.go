package performance

// sampler downsamples a series of unknown length. Each bucket keeps the lowest and highest of a run
// of consecutive points. When the buckets run out, neighbours merge and the runs double in length.
type sampler struct {
	buckets     []bucket
	limit       int
	width, room int // points in a full bucket, and points that the last bucket still takes
	first, last Point
}

type bucket struct{ low, high Point }

func (b *bucket) merge(o bucket) {
	if o.low.Value < b.low.Value {
		b.low = o.low
	}
	if o.high.Value >= b.high.Value { // a flat run keeps both its ends
		b.high = o.high
	}
}

func newSampler(limit int) *sampler { return &sampler{limit: limit, width: 1} }

func (s *sampler) add(p Point) {
	s.last = p
	switch {
	case s.room > 0:
		s.buckets[len(s.buckets)-1].merge(bucket{p, p})
		s.room--
		return
	case len(s.buckets) == 0:
		s.first = p
	case len(s.buckets) == s.limit:
		for n := range s.limit / 2 {
			s.buckets[n] = s.buckets[2*n]
			s.buckets[n].merge(s.buckets[2*n+1])
		}
		s.buckets, s.width = s.buckets[:s.limit/2], 2*s.width
	}
	s.buckets, s.room = append(s.buckets, bucket{p, p}), s.width-1
}

// points returns the kept points in time order.
func (s *sampler) points() []Point {
	if len(s.buckets) == 0 {
		return nil
	}
	out := []Point{s.first}
	keep := func(p Point) {
		if p != out[len(out)-1] {
			out = append(out, p)
		}
	}
	for _, b := range s.buckets {
		if b.high.Time < b.low.Time {
			b.low, b.high = b.high, b.low
		}
		keep(b.low)
		keep(b.high)
	}
	keep(s.last)
	return out
}

// thinner keeps every nth point, and doubles n to stay within its limit.
type thinner struct {
	kept         []Point
	limit        int
	stride, seen uint64
}

func (t *thinner) add(p Point) {
	skip := t.seen%t.stride != 0
	t.seen++
	if skip {
		return
	}
	if len(t.kept) == t.limit {
		for n := range t.limit / 2 {
			t.kept[n] = t.kept[2*n]
		}
		t.kept, t.stride = t.kept[:t.limit/2], 2*t.stride
	}
	t.kept = append(t.kept, p)
}
