package replicated

import "slices"

// watcher gets the changes of one kind.
type watcher struct {
	kind    string
	f       func([]Change)
	changes []Change // that it has yet to get; guarded by Store.queue
}

// Watch calls f with the current entries of a kind, and then with every change. The calls come one at a
// time and in order. f must not block, and may call the store. The returned function stops it; a call that
// is running still finishes.
func (s *Store) Watch(kind string, f func([]Change)) (stop func()) {
	w := &watcher{kind: kind, f: f}
	s.mu.Lock()
	now := s.nowMS()
	for _, r := range s.kinds[kind] {
		if r.visible && r.live(now) {
			w.changes = append(w.changes, Change{Entry: r.entry()})
		}
	}
	s.queue.Lock()
	s.watchers = append(s.watchers, w)
	s.queue.Unlock()
	s.mu.Unlock()
	s.notify()
	return func() {
		s.queue.Lock()
		defer s.queue.Unlock()
		s.watchers = slices.DeleteFunc(s.watchers, func(x *watcher) bool { return x == w })
	}
}

// OnChange registers f, which is called with each local write, so that it can be sent to the other nodes.
// It replaces the previous f; nil removes it. A running call of the previous f still finishes.
func (s *Store) OnChange(f func([]*Version)) {
	s.queue.Lock()
	defer s.queue.Unlock()
	s.onChange = f
}

// enqueue queues a change for the watchers of its kind. The caller holds mu, so that they get the changes in order.
func (s *Store) enqueue(c Change) {
	s.queue.Lock()
	defer s.queue.Unlock()
	for _, w := range s.watchers {
		if w.kind == c.Kind {
			w.changes = append(w.changes, c)
		}
	}
}

// notify delivers what is queued. Only one goroutine does so at a time. While it runs, the changes of other
// goroutines, and of watchers that write, wait in the queues for it.
func (s *Store) notify() {
	s.queue.Lock()
	for !s.notifying {
		calls := s.dueCalls()
		if len(calls) == 0 {
			break
		}
		s.notifying = true
		s.queue.Unlock()
		for _, call := range calls {
			call()
		}
		s.queue.Lock()
		s.notifying = false
	}
	s.queue.Unlock()
}

// dueCalls empties the queues, and returns the calls that deliver their content. The caller holds queue.
func (s *Store) dueCalls() (calls []func()) {
	if written, f := s.written, s.onChange; written != nil && f != nil {
		calls = append(calls, func() { f(written) })
	}
	s.written = nil
	for _, w := range s.watchers {
		if changes := w.changes; changes != nil {
			calls = append(calls, func() { w.f(changes) })
			w.changes = nil
		}
	}
	return calls
}
