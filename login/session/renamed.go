package session

import "context"

// Other names of [Request] and [Response], which package node uses.
type (
	Question = Request
	Answer   = Response
)

// Answer is [Store.Handle].
func (s *Store) Answer(ctx context.Context, req *Request) *Response { return s.Handle(ctx, req) }

// AnswerPredecessor is [Store.HandlePredecessor].
func (s *Store) AnswerPredecessor(others func([]byte) ([]byte, error)) func([]byte) ([]byte, error) {
	return s.HandlePredecessor(others)
}

// Claim is [Session.TryLock].
func (s *Session) Claim(ctx context.Context, version uint64, holder string) bool {
	return s.TryLock(ctx, version, holder)
}
