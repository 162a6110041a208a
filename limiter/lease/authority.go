package lease

// authority is the authority of the present term, as a node that leases from it sees it: Redis (redisClient) or the
// owners (ownerClient). Each takes the takes that the holder has queued, and passes the replies to holder.answered.
// The goroutine that drives the Node calls it, and no method waits.
//
// Both keep the same contract, which loadtest/sim tests with each of them.
type authority interface {
	// rejection returns the response that says why asking makes no sense now, if that is so.
	rejection(now Instant) (_ Response, rejects bool)
	// answersSoon reports whether it is worth waiting in spite of a rejection.
	answersSoon(now Instant) bool
	// seemsFailed reports whether it, or a node, has stopped responding. Otherwise a late reply for the key will come.
	seemsFailed(now Instant, k Key) bool
	// sharesOneCall reports whether the takes of all keys go out in one call, so a report rides with any request.
	sharesOneCall() bool
	// tick does what is due without input.
	tick(now Instant)
	// flushed reports whether the authority and its copies have all takes, or it does not answer.
	flushed(now Instant) bool
	// awaitsHeirs is Node.AwaitsHeirs.
	awaitsHeirs(now Instant) bool
}

// authority returns that of the present term. While there is none, the Redis client waits for one.
func (n *Node) authority() authority {
	if n.ownersRule() {
		return n.ownerClient
	}
	return n.redisClient
}
