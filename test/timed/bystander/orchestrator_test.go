package bystander

import (
	"context"
	"errors"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/coder/websocket"

	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

// This file has the disturbances by an orchestrator of containers.

const (
	// gracePeriod is Docker's time from SIGTERM to SIGKILL. An open stream holds the example's drain for longer.
	gracePeriod = 10 * time.Second

	// progressDeadline is the time after which a revision is rolled back. It outlasts the 15 s after which a node gives
	// up on a database that is down, and the 15 s for which it then waits for the cluster.
	progressDeadline = 35 * time.Second
)

// rollout replaces the nodes with new tasks.
type rollout struct {
	*actor
	stops sync.WaitGroup
}

// rollOut runs a deploy while some tenants use a part of their quotas, and waits until the stopped tasks have ended.
func (a *actor) rollOut(deploy func(*rollout)) {
	defer a.useQuotas()()
	r := &rollout{actor: a}
	defer r.stops.Wait()
	deploy(r)
}

// deployAtOnce starts all new tasks together, as ECS does.
func deployAtOnce(a *actor) {
	a.rollOut(func(r *rollout) {
		for i, task := range []*production.Node{r.start(), r.start(), r.start()} {
			r.await(func() error { return r.inService(task) })
			r.replace(i, task)
		}
	})
}

// deployOneByOne starts the next task when an old one has got SIGTERM, as Kubernetes does with maxSurge: 1.
func deployOneByOne(a *actor) {
	a.rollOut(func(r *rollout) {
		for i := range r.Nodes {
			task := r.start()
			r.await(func() error { return r.inService(task) })
			r.replace(i, task)
		}
	})
}

// deployBadRevision starts tasks with a wrong database password. The orchestrator trusts their readiness as always.
func deployBadRevision(a *actor) {
	a.rollOut(func(r *rollout) {
		const wrong = "DB_PASSWORD=wrong"
		tasks := []*production.Node{r.start(wrong), r.start(wrong), r.start(wrong)}
		for _, task := range tasks {
			task.Process.WaitOutput("password authentication failed", testkit.Timeout)
		}
		for began := time.Now(); time.Since(began) < progressDeadline; r.awaitRequests(1) {
			for i, task := range tasks {
				if r.Nodes[i] != task && r.inService(task) == nil {
					r.t.Errorf("%s is ready with a wrong database password", task.Name)
					r.replace(i, task)
				}
			}
		}
		for i, task := range tasks {
			if r.Nodes[i] != task {
				r.stop(task, func(*actor) {})
			}
		}
	})
}

func (r *rollout) start(assignments ...string) *production.Node {
	task := r.NewTask(assignments...)
	r.Launch(task)
	return task
}

// inService returns an error unless a task is ready, and HAProxy has noticed it.
func (r *rollout) inService(task *production.Node) error {
	if _, err := r.ask(task, "/readyz"); err != nil {
		return err
	}
	return r.inBalancer(task)
}

// replace stops one of the nodes, which has an open stream, and puts a task in its place.
func (r *rollout) replace(i int, task *production.Node) {
	old := r.Nodes[i]
	r.Nodes[i] = task
	r.openStream(old, "holder")
	beforeKill := func(*actor) {}
	if patient() {
		beforeKill = r.awaitHandover(old)
	}
	r.stop(old, beforeKill)
}

// stop sends SIGTERM now, and SIGKILL after the grace period.
func (r *rollout) stop(n *production.Node, beforeKill func(*actor)) {
	r.closing.Store(true)
	n.Process.Signal(syscall.SIGTERM)
	graceOver := time.After(gracePeriod)
	r.stops.Go(func() {
		r.run("stop-"+n.Name, func(a *actor) {
			defer n.Process.Kill()
			beforeKill(a)
			select {
			case <-n.Process.Exited():
			case <-graceOver:
				a.killing.Store(true)
			}
		})
	})
}

// awaitHandover returns a step that waits until a stopping node has handed over its counts and saved its usage. The
// latter shows in the usage of a stream that ends after the node's last request.
func (r *rollout) awaitHandover(n *production.Node) func(*actor) {
	last := r.newBystander("last-of-"+n.Name, true)
	stream := r.openStream(n, "last-of-"+n.Name)
	last.served++
	return func(a *actor) {
		a.await(func() error {
			if !strings.Contains(n.Process.Output(), "the counts are handed over") {
				return errors.New(n.Name + " does not hand over its counts")
			}
			return nil
		})
		stream.Close(websocket.StatusNormalClosure, "")
		a.judgeUsage(last)
	}
}

// openStream opens a WebSocket on one node, for as long as the deploy lasts.
func (r *rollout) openStream(n *production.Node, tenant string) *websocket.Conn {
	client := r.Client(r.address(customers), n.Address, nil)
	conn, _, err := production.OpenSocket(context.Background(), client, r.As(r.tenant(tenant)))
	if err != nil {
		r.t.Fatal(err)
	}
	ended := conn.CloseRead(context.Background()) // responds to pings
	r.t.Cleanup(func() {
		conn.CloseNow()
		<-ended.Done()
	})
	return conn
}
