package telemetry

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"sluice/internal/must"
)

// Health is the set of conditions that must hold before this process gets traffic. Other packages do not know
// it: cmd declares the conditions and reports on them. The zero value has no conditions and is ready.
type Health struct {
	mu         sync.Mutex // guards the fields below
	conditions faults
	degraded   faults
	changedAt  time.Time // when readiness last changed; zero: never
}

// faults has what does not hold, by name.
type faults map[string]fault

type fault struct {
	err   error
	since time.Time
}

// set sets the reason of a fault, or with nil ends it. Its time stays the same for as long as there is a reason.
func (f *faults) set(name string, err error) {
	if *f == nil {
		*f = faults{}
	}
	if err == nil {
		delete(*f, name)
	} else {
		(*f)[name] = fault{err, cmp.Or((*f)[name].since, time.Now())}
	}
}

// reasons lists the faults by name.
func (f *faults) reasons() (list []Reason) {
	for _, name := range slices.Sorted(maps.Keys(*f)) {
		one := (*f)[name]
		list = append(list, Reason{name, WithAdvice(one.err.Error()), one.since.UTC().Truncate(time.Second)})
	}
	return list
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
	wasReady := len(h.conditions) == 0
	h.conditions.set(name, err)
	if ready := len(h.conditions) == 0; ready != wasReady {
		h.changedAt = time.Now()
	}
}

// Degrade reports what is wrong with a component that this process can serve without; nil when nothing is. It
// is shown beside the conditions and does not make the process unready.
func (h *Health) Degrade(name string, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.degraded.set(name, err)
}

// Degraded returns the reasons that Degrade reported, by name.
func (h *Health) Degraded() []Reason {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.degraded.reasons()
}

// Ready reports whether all conditions hold, and the reasons of those that do not, by name.
func (h *Health) Ready() (bool, []Reason) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.conditions) == 0, h.conditions.reasons()
}

// Since returns when Ready last changed its result; zero when it never has.
func (h *Health) Since() time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changedAt.UTC().Truncate(time.Second)
}

// Readyz renders the response of /readyz: status 200 and {"ready":true}, or 503 with the reasons. Reasons are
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

// Healthz renders the response of /healthz, which only says that this process runs and responds. A node that is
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
