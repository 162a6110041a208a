package wait

import (
	"iter"
	"time"
)

// sliceLength is how long background work keeps its CPU. Shorter slices gain no latency.
const sliceLength = 500 * time.Microsecond

// InSlices yields the elements of a list for background work. After each slice of that work, threads that wait for the
// same CPU run first. They may have a request, and the kernel would make them wait for milliseconds.
func InSlices[T any](list []T) iter.Seq2[int, T] { return inSlices(list, yieldCPU) }

func inSlices[T any](list []T, pause func()) iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		began := time.Now()
		for i, element := range list {
			if time.Since(began) >= sliceLength {
				pause()
				began = time.Now()
			}
			if !yield(i, element) {
				return
			}
		}
	}
}
