// Command check reads Kubernetes objects from its input and refuses fields that their types do not have, names that lead
// nowhere, and pods that do not satisfy the Pod Security Standard "restricted". With -over FILE, the objects must also be
// able to replace those of FILE.
//
// It is a module of its own, because nothing else needs the types of Kubernetes. make chart runs it.
package main

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"reflect"
	"slices"
	"strings"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"
	"sigs.k8s.io/yaml"
)

func main() {
	over := flag.String("over", "", "a file with objects that the new ones replace")
	flag.Parse()
	if err := run(os.Stdin, *over); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(input io.Reader, over string) error {
	now, err := read(input)
	if err != nil {
		return err
	}
	if err := errors.Join(now.links(), restricted(now.pods.Spec.Template)); err != nil {
		return err
	}
	if over != "" {
		file, err := os.Open(over)
		if err != nil {
			return err
		}
		defer file.Close()
		old, err := read(file)
		if err != nil {
			return fmt.Errorf("%s: %w", over, err)
		}
		if err := now.replace(old); err != nil {
			return fmt.Errorf("cannot replace %s: %w", over, err)
		}
	}
	fmt.Println(now.count, "objects are valid")
	return nil
}

// objects are those of one release.
type objects struct {
	count    int
	pods     appsv1.StatefulSet
	services []*corev1.Service
	policies []*networkingv1.NetworkPolicy
	ingress  []*networkingv1.Ingress
	budgets  []*policyv1.PodDisruptionBudget
	scalers  []*autoscalingv2.HorizontalPodAutoscaler
	monitors []*monitoringv1.ServiceMonitor
}

// read decodes each object by its type.
func read(r io.Reader) (*objects, error) {
	all := new(objects)
	for reader := utilyaml.NewYAMLReader(bufio.NewReader(r)); ; {
		text, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		var head metav1.PartialObjectMetadata
		if err := yaml.Unmarshal(text, &head); err != nil {
			return nil, err
		}
		if head.Kind == "" { // only comments
			continue
		}
		all.count++
		if err := all.decode(head.APIVersion+" "+head.Kind, text); err != nil {
			return nil, fmt.Errorf("%s %s: %w", head.Kind, head.Name, err)
		}
	}
}

func (o *objects) decode(kind string, text []byte) error {
	switch kind {
	case "apps/v1 StatefulSet":
		return yaml.UnmarshalStrict(text, &o.pods)
	case "batch/v1 Job":
		var job batchv1.Job
		if err := yaml.UnmarshalStrict(text, &job); err != nil {
			return err
		}
		return restricted(job.Spec.Template)
	case "v1 Service":
		return add(text, &o.services)
	case "networking.k8s.io/v1 NetworkPolicy":
		return add(text, &o.policies)
	case "networking.k8s.io/v1 Ingress":
		return add(text, &o.ingress)
	case "policy/v1 PodDisruptionBudget":
		return add(text, &o.budgets)
	case "autoscaling/v2 HorizontalPodAutoscaler":
		return add(text, &o.scalers)
	case "monitoring.coreos.com/v1 ServiceMonitor":
		return add(text, &o.monitors)
	case "monitoring.coreos.com/v1 PrometheusRule":
		return yaml.UnmarshalStrict(text, new(monitoringv1.PrometheusRule))
	case "v1 ConfigMap":
		var object corev1.ConfigMap
		err := yaml.UnmarshalStrict(text, &object)
		if err == nil && strings.Contains(object.Data["sluice.yaml"], "address: 127.") {
			err = errors.New("a listener is on loopback, where nobody reaches it")
		}
		return err
	case "v1 Secret":
		return yaml.UnmarshalStrict(text, new(corev1.Secret))
	case "v1 ServiceAccount":
		return yaml.UnmarshalStrict(text, new(corev1.ServiceAccount))
	case "rbac.authorization.k8s.io/v1 Role", "rbac.authorization.k8s.io/v1 ClusterRole":
		return yaml.UnmarshalStrict(text, new(rbacv1.Role))
	case "rbac.authorization.k8s.io/v1 RoleBinding", "rbac.authorization.k8s.io/v1 ClusterRoleBinding":
		return yaml.UnmarshalStrict(text, new(rbacv1.RoleBinding))
	case "gateway.networking.k8s.io/v1 GatewayClass", "apiextensions.k8s.io/v1 CustomResourceDefinition":
		return nil // make conformance gives them to an API server
	}
	return errors.New("the kind is not known here")
}

func add[T any](text []byte, list *[]*T) error {
	object := new(T)
	*list = append(*list, object)
	return yaml.UnmarshalStrict(text, object)
}

// links checks the names by which objects refer to each other.
func (o *objects) links() error {
	var errs []error
	need := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	pod := o.pods.Spec.Template
	selects := func(selector map[string]string, labels map[string]string) bool {
		for k, v := range selector {
			if labels[k] != v {
				return false
			}
		}
		return len(selector) > 0
	}
	need(selects(o.pods.Spec.Selector.MatchLabels, pod.Labels), "the StatefulSet does not select its pods")

	volumes, ports := map[string]bool{}, map[string]bool{}
	for _, v := range pod.Spec.Volumes {
		volumes[v.Name] = true
	}
	for _, v := range o.pods.Spec.VolumeClaimTemplates {
		volumes[v.Name] = true
	}
	for _, c := range pod.Spec.Containers {
		for _, p := range c.Ports {
			need(!ports[p.Name], "two ports are called %s", p.Name)
			ports[p.Name] = true
		}
		for _, m := range c.VolumeMounts {
			need(volumes[m.Name], "there is no volume %s for %s", m.Name, m.MountPath)
		}
		for _, p := range []*corev1.Probe{c.StartupProbe, c.ReadinessProbe, c.LivenessProbe} {
			need(ports[p.HTTPGet.Port.StrVal], "a probe uses the port %s", p.HTTPGet.Port.StrVal)
		}
	}

	governs := false
	for _, s := range o.services {
		governs = governs || s.Name == o.pods.Spec.ServiceName
		need(selects(s.Spec.Selector, pod.Labels), "the Service %s selects no pods", s.Name)
		for _, p := range s.Spec.Ports {
			need(p.TargetPort.StrVal == "" || ports[p.TargetPort.StrVal], "the Service %s leads to the port %s", s.Name, p.TargetPort.StrVal)
		}
	}
	need(governs, "there is no Service %s for the pods' names", o.pods.Spec.ServiceName)
	for _, b := range o.budgets {
		need(selects(b.Spec.Selector.MatchLabels, pod.Labels), "the PodDisruptionBudget selects no pods")
	}
	for _, s := range o.scalers {
		need(s.Spec.ScaleTargetRef.Name == o.pods.Name, "the autoscaler is for %s", s.Spec.ScaleTargetRef.Name)
	}
	for _, p := range o.policies {
		need(selects(p.Spec.PodSelector.MatchLabels, pod.Labels), "the NetworkPolicy selects no pods")
		for _, rule := range p.Spec.Ingress {
			for _, p := range rule.Ports {
				need(p.Port.StrVal == "" || ports[p.Port.StrVal], "the NetworkPolicy has the port %s", p.Port.StrVal)
			}
		}
	}
	for _, i := range o.ingress {
		for _, r := range i.Spec.Rules {
			to := r.HTTP.Paths[0].Backend.Service
			found := slices.ContainsFunc(o.services, func(s *corev1.Service) bool {
				return s.Name == to.Name && slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Name == to.Port.Name })
			})
			need(found, "the Ingress leads to the Service %s with the port %s", to.Name, to.Port.Name)
		}
	}
	for _, m := range o.monitors {
		found := false
		for _, s := range o.services {
			for _, p := range s.Spec.Ports {
				if selects(m.Spec.Selector.MatchLabels, s.Labels) && p.Name == m.Spec.Endpoints[0].Port {
					found = true
				}
			}
		}
		need(found, "the ServiceMonitor finds no Service with its port")
	}
	return errors.Join(errs...)
}

// restricted checks the pods with the rules of the Pod Security Standard.
func restricted(pod corev1.PodTemplateSpec) error {
	evaluator, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	if err != nil {
		return err
	}
	level := api.LevelVersion{Level: api.LevelRestricted, Version: api.LatestVersion()}
	result := policy.AggregateCheckResults(evaluator.EvaluatePod(level, &pod.ObjectMeta, &pod.Spec))
	if !result.Allowed {
		return fmt.Errorf("the pods are not %s: %s (%s)", level.Level,
			strings.Join(result.ForbiddenReasons, ", "), strings.Join(result.ForbiddenDetails, "; "))
	}
	return nil
}

// replace checks the fields of a StatefulSet that Kubernetes does not allow to change.
func (o *objects) replace(old *objects) error {
	now, was := o.pods.Spec, old.pods.Spec
	for name, same := range map[string]bool{
		"name":                 o.pods.Name == old.pods.Name,
		"selector":             reflect.DeepEqual(now.Selector, was.Selector),
		"serviceName":          now.ServiceName == was.ServiceName,
		"podManagementPolicy":  now.PodManagementPolicy == was.PodManagementPolicy,
		"volumeClaimTemplates": reflect.DeepEqual(now.VolumeClaimTemplates, was.VolumeClaimTemplates),
	} {
		if !same {
			return fmt.Errorf("%s of the StatefulSet has changed", name)
		}
	}
	return nil
}
