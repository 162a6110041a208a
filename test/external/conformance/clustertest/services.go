package clustertest

import (
	"context"
	"net"
	"net/netip"
	"strings"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"
)

// Reserved has the addresses that a Service may ask for. A Service that asks for another one gets none.
var Reserved = netip.MustParsePrefix("198.51.100.0/24")

// startBalancer gives each Service of the type LoadBalancer an address. kube-proxy leads it to the pods.
func (c *Cluster) startBalancer() {
	last, given := netip.MustParseAddr("198.18.0.0"), map[types.UID]netip.Addr{}
	assign := func(object any) {
		s := object.(*corev1.Service)
		if s.Spec.Type != corev1.ServiceTypeLoadBalancer {
			return
		}
		if !given[s.UID].IsValid() {
			last = last.Next()
			given[s.UID] = last
		}
		ingress := `[{"ip": "` + given[s.UID].String() + `"}]`
		if wanted, err := netip.ParseAddr(s.Spec.LoadBalancerIP); Reserved.Contains(wanted) {
			ingress = `[{"ip": "` + wanted.String() + `"}]`
		} else if err == nil {
			ingress = "null"
		}
		err := retry(c.t.Context(), func(ctx context.Context) error {
			return ignoreGone(c.Client.CoreV1().Services(s.Namespace).Patch(ctx, s.Name, types.MergePatchType,
				[]byte(`{"status": {"loadBalancer": {"ingress": `+ingress+`}}}`), metav1.PatchOptions{}, "status"))
		})
		if err != nil && c.t.Context().Err() == nil {
			c.t.Errorf("give the Service %s an address: %v", s.Name, err)
		}
	}
	_, err := c.objects.Core().V1().Services().Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: assign, UpdateFunc: func(_, object any) { assign(object) },
	})
	require.NoError(c.t, err)
}

// ignoreGone returns the error of a change, unless the object does not exist any more.
func ignoreGone[T any](_ T, err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// startDNS answers for SERVICE.NAMESPACE.svc.cluster.local, with the ready endpoints when the Service is headless.
func (c *Cluster) startDNS() {
	services, slices := c.objects.Core().V1().Services().Lister(), c.objects.Discovery().V1().EndpointSlices().Lister()
	lookUp := func(host string) (addresses []string) {
		name, namespace, _ := strings.Cut(strings.TrimSuffix(host, ".svc.cluster.local."), ".")
		s, err := services.Services(namespace).Get(name)
		if err != nil {
			return nil
		}
		if s.Spec.ClusterIP != corev1.ClusterIPNone {
			return s.Spec.ClusterIPs
		}
		own := labels.SelectorFromSet(labels.Set{discoveryv1.LabelServiceName: name})
		all, _ := slices.EndpointSlices(namespace).List(own) // a cache does not fail
		for _, slice := range all {
			for _, e := range slice.Endpoints {
				if e.Conditions.Ready == nil || *e.Conditions.Ready {
					addresses = append(addresses, e.Addresses...)
				}
			}
		}
		return addresses
	}
	socket, err := net.ListenPacket("udp", NodeAddress+":53")
	require.NoError(c.t, err)
	server := dns.Server{PacketConn: socket, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		answer, q := new(dns.Msg).SetReply(query), query.Question[0]
		answer.Authoritative = true
		addresses := lookUp(q.Name)
		if len(addresses) == 0 {
			answer.Rcode = dns.RcodeNameError
		}
		for _, a := range addresses {
			if q.Qtype == dns.TypeA {
				header := dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}
				answer.Answer = append(answer.Answer, &dns.A{Hdr: header, A: net.ParseIP(a)})
			}
		}
		_ = w.WriteMsg(answer) // the client asks again
	})}
	c.background("DNS", func(ctx context.Context) error {
		context.AfterFunc(ctx, func() { socket.Close() })
		return server.ActivateAndServe()
	})
}
