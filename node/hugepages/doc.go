// Package hugepages puts the program and the densely used parts of its memory on huge pages. A node with some hundred
// requests a second finds the processor's TLB empty for each of them, and one huge page stands for 512 entries.
//
// It asks Linux with MADV_COLLAPSE (since 6.1), which acts once, and in the thread that asks. With MADV_HUGEPAGE, any
// page fault could wait for compaction, and the kernel would refill the memory that Go has returned.
//
// Huge pages only add speed. So where they cannot be had, nothing is reported.
package hugepages
