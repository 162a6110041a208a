package member

import (
	"sync/atomic"
	"time"

	"sluice/cluster"
	"sluice/waf/detector"
)

// detectorCountsTopic is the topic on which detectors send their counts to the other nodes.
const detectorCountsTopic = "suspicions"

// detectorCounts connects this node's detector with the others.
type detectorCounts struct {
	detector atomic.Pointer[detector.Detector]
	topic    atomic.Pointer[cluster.Topic] // nil: not a member at the moment
}

// attach uses n to send and receive counts. It must be called before n runs.
func (c *detectorCounts) attach(n *cluster.Node) {
	t := n.Topic(detectorCountsTopic)
	t.Subscribe(func(_ cluster.NodeID, payload []byte) {
		if d := c.detector.Load(); d != nil {
			d.Receive(payload, time.Now())
		}
	})
	c.topic.Store(t)
}

// join makes d share its counts with the other nodes. It must be called before d runs.
func (c *detectorCounts) join(d *detector.Detector) {
	c.detector.Store(d)
	d.SetSender(func(message []byte) {
		if t := c.topic.Load(); t != nil {
			_ = t.Broadcast("", message) // a lost message only delays a ban; the cluster counts it
		}
	})
}
