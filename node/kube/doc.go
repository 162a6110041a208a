// Package kube is sluice's controller of the Gateway API. It watches the objects of a Kubernetes cluster, translates
// them into configuration, gives the result to the node, and writes their status.
//
//	API server ─ a watch for each kind ─▶ pending ─▶ store ─ translate ─▶ Node.Apply
//	     ▲                                             │ ├─ a route or its Service ─▶ Node.Change
//	     │                                             │ └─ an EndpointSlice ─▶ Node.Update
//	     └─ status, Services (the leader) ─────────────┤
//	                                                   └─▶ the file with the last known objects
//
// # Invariants
//
//  1. One goroutine owns the store and all decisions.
//  2. Nothing is served before every kind is known, from the API server or from the file: routes without their
//     policies would be open.
//  3. No failure of the API server changes what is served.
//  4. Only the holder of the Lease writes, and only while its watches of all kinds work.
//  5. A changed EndpointSlice costs work for its own Service alone, and a changed route for itself, unless it
//     changes something for other routes.
//  6. A change that may leave a route unprotected, such as a new route or a deleted policy, is applied only together
//     with the changes that were made before it, whatever their kinds: see pending.go.
package kube
