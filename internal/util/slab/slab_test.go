package slab

import "testing"

func TestValuesDoNotOverlap(t *testing.T) {
	var own Slab[int]
	var shared Shared[int]
	var all []*int
	for range 3 * size {
		list := own.Clone(0, 0)
		all = append(all, &append(list, 0)[2], &list[0], &list[1], own.Next(), own.New(0), shared.Next())
	}
	for n, p := range all {
		if *p++; *p != 1 {
			t.Fatalf("value %d was not zero, or was returned twice", n)
		}
	}
}
