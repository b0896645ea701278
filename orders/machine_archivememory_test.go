package orders

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"testing"
)

// numberedPage returns a page whose data is derived from its number.
func numberedPage(n uint64) *page {
	return &page{number: n, data: bytes.Repeat([]byte{byte(n)}, 100+int(n))}
}

func TestPagesLeaveTheHeapWithoutHoles(t *testing.T) {
	var a archive
	for n := range uint64(4*groupPages + 1) {
		a.pages = append(a.pages, numberedPage(n))
	}
	visitAll := func() {
		t.Helper()
		for range 5 {
			a.moveNextGroup()
		}
		users := map[*pageBlock]int{}
		for _, p := range a.pages {
			users[p.block]++
		}
		for block, n := range users {
			if block == nil && n != 1 || block != nil && n != block.pages {
				t.Fatalf("%d pages use the block %+v, want full blocks, and only the newest page on the heap", n, block)
			}
		}
	}
	visitAll()
	shared := a.pages // as a blotter does
	before := slices.Clone(shared)

	// The first group loses a page, the second has one replaced, and the third is dropped.
	a.pages = slices.Concat(shared[1:groupPages], []*page{numberedPage(groupPages)}, shared[groupPages+1:2*groupPages], shared[3*groupPages:])
	visitAll()
	if fourth := a.pages[len(a.pages)-2]; fourth != shared[len(shared)-2] {
		t.Error("an unchanged group was copied")
	}
	if !slices.Equal(shared, before) {
		t.Error("the shared slice of pages was modified")
	}
	runtime.GC()
	for _, p := range slices.Concat(shared, a.pages) {
		if !bytes.Equal(p.data, numberedPage(p.number).data) {
			t.Errorf("page %d has changed", p.number)
		}
		runtime.KeepAlive(p)
	}
}

func TestIndexKeepsKeysAsItGrows(t *testing.T) {
	const keys = 100_000 // several steps for each shard
	var x keyIndex
	for n := range uint64(keys) {
		x.add(keyOf(keyExec, n), n/pageOrders)
	}
	runtime.GC()
	for n := range uint64(keys) {
		if pages := slices.Collect(x.pagesOf(keyOf(keyExec, n))); !slices.Contains(pages, uint16(n/pageOrders)) {
			t.Fatalf("key %d is in the pages %v, want %d", n, pages, n/pageOrders)
		}
	}
}

func TestLoadedIndexEqualsOneBuiltPageByPage(t *testing.T) {
	var added, loaded keyIndex
	for number := range uint64(300) {
		var orders []*order
		for n := range uint64(pageOrders) {
			// Each OrderID occurs twice in its page, and again in later pages.
			orders = append(orders, &order{oid: fmt.Sprint(number%100, "-", n/2), ownsOID: true})
		}
		added.addPage(number, orders)
		loaded.loadPage(number, orders)
	}
	loaded.sort()
	for i := range added.shards {
		for j, want := range added.shards[i].buckets {
			if got := loaded.shards[i].buckets[j]; !slices.Equal(got, want) {
				t.Fatalf("bucket %d of shard %d is %v, want %v", j, i, got, want)
			}
		}
	}
	pages := slices.Collect(loaded.pagesOf(keyOf(keyOrderID, "7-3")))
	if want := []uint16{7, 107, 207}; !slices.Equal(pages, want) {
		t.Errorf("OrderID 7-3 is in the pages %v, want %v", pages, want)
	}
	runtime.KeepAlive(&added)
}
