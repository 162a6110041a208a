package digest

import (
	"slices"
	"testing"
)

func TestDiffFindsTheBucketsWithOtherRecords(t *testing.T) {
	ours, theirs := New(4), New(4)
	ours.Toggle(0, 0b0001)
	ours.Toggle(0, 0b0010)
	ours.Toggle(1, 0b0100)
	theirs.Toggle(3, 0b1000)
	theirs.Toggle(0, 0b0010)
	theirs.Toggle(0, 0b0001)
	before := theirs.Buckets()
	if got := ours.Diff(before); !slices.Equal(got, []int{1, 3}) {
		t.Errorf("the buckets %v differ, want 1 and 3", got)
	}
	if ours.Root() != 0b0111 || theirs.Root() != 0b1011 {
		t.Errorf("the roots are %04b and %04b, want 0111 and 1011", ours.Root(), theirs.Root())
	}

	theirs.Toggle(3, 0b1000)
	theirs.Toggle(1, 0b0100)
	if got := ours.Diff(theirs.Buckets()); got != nil || ours.Root() != theirs.Root() {
		t.Errorf("equal sets differ in %v, and have the roots %04b and %04b", got, ours.Root(), theirs.Root())
	}
	if !slices.Equal(before, []uint64{0b0011, 0, 0, 0b1000}) {
		t.Errorf("the copy of the buckets has become %04b", before)
	}
}
