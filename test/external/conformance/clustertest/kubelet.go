package clustertest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"
)

// Nodes are the names of the nodes. The pod number N of a StatefulSet is on Nodes[N%3], and all others on the first.
var Nodes = []string{"node-0", "node-1", "node-2"}

const kubeletPort = 10250

// kubelet schedules and runs all pods.
type kubelet struct {
	*Cluster
	images map[string]string

	mu   sync.Mutex
	pods map[types.UID]*pod // guarded by mu
}

// lastAddress is shared by the clusters of a process, whose pods' namespaces are named for it.
var lastAddress = netip.MustParsePrefix(podNetwork).Addr()

func (c *Cluster) startKubelet(images map[string]string) {
	k := &kubelet{Cluster: c, images: images, pods: map[types.UID]*pod{}}
	for _, name := range Nodes {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
		node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: NodeAddress}}
		node.Status.DaemonEndpoints.KubeletEndpoint.Port = kubeletPort
		_, err := c.Client.CoreV1().Nodes().Create(c.t.Context(), node, metav1.CreateOptions{})
		require.NoError(c.t, err)
	}
	_, err := c.objects.Core().V1().Pods().Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(object any) { k.see(object, false) },
		UpdateFunc: func(_, object any) { k.see(object, false) },
		DeleteFunc: func(object any) { k.see(object, true) },
	})
	require.NoError(c.t, err)

	routes := http.NewServeMux()
	routes.HandleFunc("GET /containerLogs/{namespace}/{pod}/{container}", k.serveLog)
	listener, err := net.Listen("tcp", net.JoinHostPort(NodeAddress, strconv.Itoa(kubeletPort)))
	require.NoError(c.t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: routes}}
	server.StartTLS()
	c.t.Cleanup(server.Close)
}

// see starts a pod that is new, and stops one that is deleted.
func (k *kubelet) see(object any, gone bool) {
	if missed, ok := object.(cache.DeletedFinalStateUnknown); ok {
		object = missed.Obj
	}
	spec := object.(*corev1.Pod)
	k.mu.Lock()
	defer k.mu.Unlock()
	p := k.pods[spec.UID]
	if p == nil {
		lastAddress = lastAddress.Next()
		p = &pod{Pod: spec, cluster: k.Cluster, address: lastAddress.String()}
		p.deleted, p.markDeleted = context.WithCancel(k.t.Context())
		k.pods[spec.UID] = p
		k.background("the pod "+spec.Name, func(ctx context.Context) error { return p.run(ctx, k.images) })
	}
	if gone || spec.DeletionTimestamp != nil {
		p.markDeleted()
	}
	if gone {
		delete(k.pods, spec.UID)
	}
}

// serveLog answers the API server for kubectl logs. The suite finds mirrored requests in the logs.
func (k *kubelet) serveLog(w http.ResponseWriter, r *http.Request) {
	since, _ := time.Parse(time.RFC3339, r.FormValue("sinceTime")) // without it, from the beginning
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, p := range k.pods {
		if p.Namespace == r.PathValue("namespace") && p.Name == r.PathValue("pod") {
			_, _ = w.Write(p.output.since(since))
			return
		}
	}
	http.Error(w, fmt.Sprintf("there is no pod %s", r.PathValue("pod")), http.StatusNotFound)
}

// output is what a container has written.
type output struct {
	mu     sync.Mutex
	pieces []piece // guarded by mu
}

type piece struct {
	at   time.Time
	text string
}

func (o *output) Write(text []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.pieces = append(o.pieces, piece{time.Now(), string(text)})
	return len(text), nil
}

func (o *output) since(start time.Time) (text []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.pieces {
		if !p.at.Before(start) {
			text = append(text, p.text...)
		}
	}
	return text
}
