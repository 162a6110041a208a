package access

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/generated/access/model"
	"sluice/test/internal/kubetest"
)

// cluster is an API server with the objects that all cases share, and those of the current case.
type cluster struct {
	*kubetest.Server
	t       *testing.T
	current []model.Object
	round   int // of settle
}

func startCluster(t *testing.T) *cluster {
	c := &cluster{Server: kubetest.Start(t), t: t}
	class := object{"controllerName": "sluice.dev/gateway-controller"}
	c.Apply(key("gatewayclasses", "", "sluice"), object{"spec": class})
	certificate := certificateSecret(t)
	for _, namespace := range namespaces {
		c.Apply(key("namespaces", "", namespace), object{})
		c.Apply(key("secrets", namespace, "certificate"), certificate)
	}
	c.addBackends()
	c.replace(nil)
	return c
}

func (c *cluster) settings(bind string) object {
	return object{
		"pods": object{"app": "sluice"}, "namespace": "sluice", "url": c.URL, "bind": bind,
		"token_file": c.TokenFile, "ca": c.CAFile,
		"service": object{"type": "ClusterIP"},
	}
}

func asPEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

func certificateSecret(t *testing.T) object {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{DNSNames: hosts, NotAfter: time.Now().Add(lifetime)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	data := object{"tls.crt": asPEM("CERTIFICATE", certificate), "tls.key": asPEM("PRIVATE KEY", der)}
	return object{"type": "kubernetes.io/tls", "data": data}
}

func (c *cluster) addBackends() {
	for _, backend := range slices.Concat(backends, oddBackends) {
		namespace, name, _ := strings.Cut(backend, "/")
		pod := serve(c.t, service(backend))
		port := object{"name": "web", "port": 80, "targetPort": pod.Port}
		slice := object{
			"metadata":    object{"labels": object{"kubernetes.io/service-name": name}},
			"addressType": "IPv4", "ports": []object{{"name": "web", "port": pod.Port}},
			"endpoints": []object{{"addresses": []string{pod.IP.String()}, "conditions": object{"ready": true}}},
		}
		target := []object{{"group": "", "kind": "Service", "name": name}}
		switch backend {
		case model.LoopbackName:
			slice["addressType"] = "FQDN"
		case model.TLSByPort:
			port["appProtocol"] = "https"
		case model.TLSByPolicy:
			missing := []object{{"group": "", "kind": "ConfigMap", "name": "missing"}}
			c.Apply(key("backendtlspolicies", namespace, name), object{"spec": object{
				"targetRefs": target, "validation": object{"hostname": "pod.invalid", "caCertificateRefs": missing},
			}})
		case model.Granted:
			var from []object
			for _, other := range namespaces {
				from = append(from, object{"group": gatewayGroup, "kind": model.HTTPRoute, "namespace": other})
				from = append(from, object{"group": gatewayGroup, "kind": model.GRPCRoute, "namespace": other})
			}
			c.Apply(key("referencegrants", namespace, name), object{"spec": object{"from": from, "to": target}})
		}
		c.Apply(key("services", namespace, name), object{"spec": object{"ports": []object{port}}})
		c.Apply(key("endpointslices", namespace, name), slice)
	}
}

// change applies or deletes an object. A deleted Gateway stays with its anchors, so that its ports stay the same.
func (c *cluster) change(change model.Change) {
	c.current = model.After(model.World{Objects: c.current}, change).Objects
	ref := model.Subject(change)
	switch {
	case change.Apply != nil:
		c.Apply(keyFor(ref), manifest(*change.Apply))
	case ref.Kind == model.Gateway:
		c.Apply(keyFor(ref), manifest(model.Object{Kind: model.Gateway}))
	default:
		c.Delete(keyFor(ref))
	}
}

// replace makes these objects those of the case.
func (c *cluster) replace(objects []model.Object) {
	for _, o := range c.current {
		c.change(model.Change{Delete: new(model.RefOf(o))})
	}
	for _, namespace := range gatewayOwners {
		c.change(model.Change{Delete: &model.Ref{Kind: model.Gateway, Namespace: namespace, Name: gatewayName}})
	}
	for _, o := range objects {
		c.change(model.Change{Apply: &o})
	}
}

// settle returns when the gateway serves all that the API server has. It changes one object of each kind, and waits
// for their status: a watch keeps the order of its events.
func (c *cluster) settle() {
	c.round++
	var keys []kubetest.Key
	parents := []model.Ref{{Kind: model.Gateway, Namespace: platform, Name: gatewayName, Section: anchor}}
	rules := []model.Rule{{Name: fmt.Sprint("round-", c.round), Backend: platform + "/web"}}
	for _, o := range []model.Object{
		{Kind: model.HTTPRoute, Parents: parents, Rules: rules},
		{Kind: model.GRPCRoute, Parents: parents, Rules: rules},
		{Kind: model.RoutePolicy, Defaults: &model.Guard{Cost: 1 + c.round%1000},
			Targets: []model.Ref{{Kind: model.HTTPRoute, Name: anchor}}},
	} {
		k := key(resources[o.Kind], platform, anchor)
		c.Apply(k, manifest(o))
		keys = append(keys, k)
	}
	for _, namespace := range gatewayOwners {
		keys = append(keys, key(resources[model.Gateway], namespace, gatewayName))
	}
	for _, k := range keys {
		if !c.Await(testkit.Timeout, c.hasStatus(k)) {
			c.t.Fatalf("%v gets no status", k)
		}
	}
}

// hasStatus returns a condition for Await, which reads each version of the object once.
func (c *cluster) hasStatus(k kubetest.Key) func() bool {
	var read any
	return func() bool {
		o := c.Get(k)
		version := kubetest.Metadata(o)["resourceVersion"]
		if version == read {
			return false
		}
		read = version
		return len(kubetest.Conditions(o)) > 0
	}
}

func (c *cluster) conditions(r model.Ref) []kubetest.Condition {
	return kubetest.Conditions(c.Get(keyFor(r)))
}

// podPort returns the port to which the Service of a namespace's Gateway leads, or "" if there is none yet.
func (c *cluster) podPort(namespace string, port int) string {
	for _, o := range c.List("services") {
		labels, _ := kubetest.Metadata(o)["labels"].(object)
		if labels["sluice.dev/gateway-namespace"] != namespace {
			continue
		}
		for _, p := range o["spec"].(object)["ports"].([]any) {
			if p.(object)["port"] == float64(port) {
				return fmt.Sprint(p.(object)["targetPort"])
			}
		}
	}
	return ""
}
