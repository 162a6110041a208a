package telemetry

import (
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/internal/must"
)

// Health is the set of conditions that must hold before this process gets traffic. Other packages do not know
// it: cmd declares the conditions and reports on them. The zero value has no conditions and is ready.
type Health struct {
	mu         sync.Mutex            // guards the fields below
	conditions map[string]*condition // a nil condition holds
	degraded   map[string]*condition
	changedAt  time.Time // when readiness last changed; zero: never
}

// condition is why something does not hold, and since when.
type condition struct {
	err   error
	since time.Time
}

// changed returns the condition with the new reason. Its time stays the same for as long as there is a
// reason.
func changed(was *condition, now error) *condition {
	switch {
	case now == nil:
		return nil
	case was == nil:
		return &condition{now, time.Now()}
	}
	return &condition{now, was.since}
}

// Reason is a condition that does not hold.
type Reason struct {
	Name   string    `json:"name"`
	Reason string    `json:"reason"`
	Since  time.Time `json:"since,omitzero"`
}

// Set reports whether the condition holds: err is nil, or the reason why not. A condition counts from its
// first Set. Declare one that has not been checked yet by setting such a reason.
func (h *Health) Set(name string, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.conditions == nil {
		h.conditions = make(map[string]*condition)
	}
	defer h.noteChangeLocked(h.readyLocked())
	h.conditions[name] = changed(h.conditions[name], err)
}

func (h *Health) readyLocked() bool {
	for _, c := range h.conditions {
		if c != nil {
			return false
		}
	}
	return true
}

func (h *Health) noteChangeLocked(was bool) {
	if h.readyLocked() != was {
		h.changedAt = time.Now()
	}
}

// Remove deletes a condition, such as one that a reload removed.
func (h *Health) Remove(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.noteChangeLocked(h.readyLocked())
	delete(h.conditions, name)
}

// Degrade reports what is wrong with a component that this process can serve without; nil when nothing is. It
// is shown beside the conditions and does not make the process unready.
func (h *Health) Degrade(name string, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.degraded == nil {
		h.degraded = make(map[string]*condition)
	}
	if h.degraded[name] = changed(h.degraded[name], err); err == nil {
		delete(h.degraded, name)
	}
}

// Degraded returns the reasons that Degrade reported, by name.
func (h *Health) Degraded() []Reason {
	h.mu.Lock()
	defer h.mu.Unlock()
	return reasons(h.degraded)
}

// reasons lists the conditions that do not hold, by name.
func reasons(of map[string]*condition) (list []Reason) {
	for name, c := range of {
		if c != nil {
			list = append(list, Reason{name, WithAdvice(c.err.Error()), c.since.UTC().Truncate(time.Second)})
		}
	}
	slices.SortFunc(list, func(a, b Reason) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// Ready reports whether all conditions hold, and the reasons of those that do not, by name.
func (h *Health) Ready() (bool, []Reason) {
	h.mu.Lock()
	defer h.mu.Unlock()
	list := reasons(h.conditions)
	return len(list) == 0, list
}

// Since returns when Ready last changed its answer; zero when it never has.
func (h *Health) Since() time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changedAt.UTC().Truncate(time.Second)
}

// Readyz renders the answer of /readyz: status 200 and {"ready":true}, or 503 with the reasons. Reasons are
// texts of errors: send them to operators only.
func (h *Health) Readyz() (status int, body []byte) {
	ready, reasons := h.Ready()
	status = 200
	if !ready {
		status = 503
	}
	body = must.JSON(struct {
		Ready    bool     `json:"ready"`
		Reasons  []Reason `json:"reasons,omitempty"`
		Degraded []Reason `json:"degraded,omitempty"`
	}{ready, reasons, h.Degraded()})
	return status, append(body, '\n')
}

// Healthz renders the answer of /healthz, which only says that this process runs and answers. A node that is
// not ready must be drained, not killed.
func (h *Health) Healthz() (status int, body []byte) {
	return 200, []byte("{\"healthy\":true}\n")
}

// Collect emits sluice_ready; pass it to [Metrics.Collect].
func (h *Health) Collect(emit Emit) {
	value := 0.0
	if ready, _ := h.Ready(); ready {
		value = 1
	}
	emit("sluice_ready", value)
	for _, r := range h.Degraded() {
		emit("sluice_degraded", 1, r.Name)
	}
}
