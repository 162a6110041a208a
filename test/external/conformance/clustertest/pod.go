package clustertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"strconv"
	"strings"
	"syscall"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// pod is the life of a pod with one container, as https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle has
// it.
type pod struct {
	*corev1.Pod
	cluster     *Cluster
	address     string
	output      output
	deleted     context.Context // ends when the pod is to stop
	markDeleted context.CancelFunc
}

// run schedules the pod, runs it until it is deleted, and removes it.
func (p *pod) run(ctx context.Context, images map[string]string) error {
	pods := p.cluster.Client.CoreV1().Pods(p.Namespace)
	index, _ := strconv.Atoi(p.Labels[appsv1.PodIndexLabel])
	binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: p.Name, UID: p.UID}}
	binding.Target.Name = Nodes[index%len(Nodes)]
	err := retry(p.deleted, func(ctx context.Context) error { return pods.Bind(ctx, binding, metav1.CreateOptions{}) })

	image, _, _ := strings.Cut(path.Base(p.Spec.Containers[0].Image), ":")
	switch program := images[image]; {
	case err != nil:
	case program == "": // the suite waits for CoreDNS, which only its tests of UDP use
		err = p.report(ctx, true)
		<-p.deleted.Done()
	default:
		err = p.runContainer(ctx, program)
	}
	if err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	return retry(ctx, func(ctx context.Context) error {
		return ignoreReplaced(pods.Delete(ctx, p.Name, metav1.DeleteOptions{
			GracePeriodSeconds: new(int64(0)), Preconditions: metav1.NewUIDPreconditions(string(p.UID)),
		}))
	})
}

// ignoreReplaced returns the error of a change, unless the pod is gone or another one has its name.
func ignoreReplaced(err error) error {
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return nil
	}
	return err
}

// runContainer runs the container and its probes. When the pod is deleted, the hook preStop runs, and then the
// container gets TERM. The readiness probe goes on until the container has ended.
func (p *pod) runContainer(ctx context.Context, program string) error {
	container := p.Spec.Containers[0]
	cmd, err := p.command(ctx, program)
	if err != nil {
		return errors.Join(p.deleted.Err(), err)
	}
	log, err := p.cluster.openLog(p.Namespace + "." + p.Name)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stdout = io.MultiWriter(log, &p.output)
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return err
	}
	running, ended := context.WithCancel(ctx)
	p.cluster.background("the readiness of "+p.Name, func(ctx context.Context) error {
		return p.probe(running, container.ReadinessProbe, false, func(ready bool) error { return p.report(ctx, ready) })
	})
	p.cluster.background("the pod "+p.Name, func(context.Context) error {
		return p.probe(p.deleted, container.LivenessProbe, true, func(alive bool) error {
			if !alive {
				return errors.New("its liveness probe has failed")
			}
			return nil
		})
	})
	p.cluster.background("stop "+p.Name, func(context.Context) error {
		<-p.deleted.Done()
		grace, cancel := context.WithTimeout(running, seconds(*p.Spec.TerminationGracePeriodSeconds))
		defer cancel()
		if hooks := container.Lifecycle; hooks != nil && hooks.PreStop != nil {
			pause(grace, seconds(hooks.PreStop.Sleep.Seconds))
		}
		_ = cmd.Process.Signal(syscall.SIGTERM) // fails only when it has ended
		if <-grace.Done(); running.Err() == nil {
			return errors.Join(errors.New("it has not ended in its grace period"), cmd.Process.Kill())
		}
		return nil
	})
	err = cmd.Wait()
	ended()
	if p.deleted.Err() == nil || cmd.ProcessState.ExitCode() > 0 {
		return fmt.Errorf("its container has ended (%v): see %s", err, log.Name())
	}
	return nil
}

// probe reports the first state of a probe and each change. A container without a probe always passes.
func (p *pod) probe(ctx context.Context, probe *corev1.Probe, state bool, report func(bool) error) error {
	if probe == nil {
		return report(true)
	}
	port := probe.HTTPGet.Port.String()
	for _, declared := range p.Spec.Containers[0].Ports {
		if declared.Name == port {
			port = strconv.Itoa(int(declared.ContainerPort))
		}
	}
	client := http.Client{Timeout: seconds(probe.TimeoutSeconds), Transport: &http.Transport{DisableKeepAlives: true}}
	thresholds := map[bool]int32{true: probe.FailureThreshold, false: probe.SuccessThreshold}
	err, others := report(state), int32(0)
	for pause(ctx, seconds(probe.InitialDelaySeconds)); err == nil && ctx.Err() == nil; {
		answer, failure := client.Get("http://" + net.JoinHostPort(p.address, port) + probe.HTTPGet.Path)
		if failure == nil {
			answer.Body.Close()
		}
		if passed := failure == nil && answer.StatusCode < 400; passed == state {
			others = 0
		} else if others++; others >= thresholds[state] && ctx.Err() == nil {
			state, others = passed, 0
			err = report(state)
		}
		pause(ctx, seconds(probe.PeriodSeconds))
	}
	return err
}

// report writes the pod's status.
func (p *pod) report(ctx context.Context, ready bool) error {
	condition := corev1.PodCondition{Type: corev1.PodReady, Status: "False", LastTransitionTime: metav1.Now()}
	if ready {
		condition.Status = "True"
	}
	container := p.Spec.Containers[0]
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"uid": p.UID}, "status": corev1.PodStatus{
		Phase: corev1.PodRunning, PodIP: p.address, PodIPs: []corev1.PodIP{{IP: p.address}},
		Conditions: []corev1.PodCondition{condition},
		ContainerStatuses: []corev1.ContainerStatus{{Name: container.Name, Image: container.Image, Ready: ready,
			State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}},
	}})
	if err != nil {
		return err
	}
	return retry(ctx, func(ctx context.Context) error {
		_, err := p.cluster.Client.CoreV1().Pods(p.Namespace).Patch(ctx, p.Name, types.MergePatchType, patch,
			metav1.PatchOptions{}, "status")
		if apierrors.IsInvalid(err) && p.deleted.Err() != nil { // another pod has the name
			return nil
		}
		return ignoreReplaced(err)
	})
}

func seconds[N int32 | int64](n N) time.Duration { return time.Duration(n) * time.Second }

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
