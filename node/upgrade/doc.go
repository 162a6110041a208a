// Package upgrade replaces a running gateway with a new process, without losing a request or a count. It also does the
// work of the commands sluice reload --upgrade and sluice drain.
//
// A process belongs to a [Chain]: it may have taken over from a predecessor. An [Upgrader] starts its successor when
// that is requested, and hands over the state, a [Part] for each component.
//
// The handover socket connects a process with its successor, from the successor's start to the
// predecessor's end:
//
//	predecessor                                   successor
//	hello      its process and version ──▶
//	part…      early state             ──▶        keys, health of upstreams
//	ready      nothing more for now    ──▶        compiles, opens its sockets, waits
//	                                   ◀── waits  for keys and health: why it is not ready
//	                                   ◀── ready
//	           rate limit decisions wait from here …
//	part…      the counts              ──▶
//	ready                              ──▶        restores them; tells tableflip
//	go         take over               ──▶        accepts, writes the pid file
//	           … to here
//	request    during the drain        ──▶
//	                                   ◀── response
//	may end from here on               ◀── serves  the service manager knows, too
//	streams, in flight                 ──▶
//	part…  its late counts             ──▶
//	                                   ◀── end     end your streams now
//	                                   ◀── hurry   another upgrade waits for your end
//	                                   ◀── stops   the node is not ready any more
//
// Before go, the successor has admitted nothing. So the predecessor can continue as if nothing had happened when the
// successor reports a failure, ends, or is late. After go, the predecessor has no rate limit tokens, and asks the
// successor to decide the requests that it still gets. If the predecessor ends before it can send go, the successor,
// which has the whole state by then, continues without it.
package upgrade
