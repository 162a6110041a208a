package limiter

import "sluice/limiter/core"

// overdraft is tokens that a bucket has taken without a grant, and of which its lease does not know yet.
type overdraft struct {
	reserved int64 // part of account.Held
	spent    int64 // not in account.Log
}

func (s *remoteSource) release(b *bucket, n int64) {
	s.extra = b.deposit(s.extra + n)
	s.retryNS = 0
}

func (s *remoteSource) overdraw(b *bucket, tick core.Stamp, n int64, spent bool) {
	if spent {
		local := min(n, s.extra)
		s.extra -= local
		local += b.withdraw(n - local)
		s.use(b, tick+1, local)
		n -= local
	}
	if n == 0 {
		return
	}
	if s.overdraft == nil {
		s.overdraft = new(overdraft)
	}
	if spent {
		s.overdraft.spent += n
	} else {
		s.overdraft.reserved += n
		b.account.Held += n
	}
	s.free = max(0, s.free-n)
	s.ask()
}

// forgive takes up to n reserved tokens out of the overdraft, as if they had never been reserved, and returns their
// number. The lease must not hear of the use of tokens that it does not know.
func (s *remoteSource) forgive(n int64) int64 {
	if s == nil || s.overdraft == nil {
		return 0
	}
	n = min(n, s.overdraft.reserved)
	s.overdraft.reserved -= n
	s.b.account.Return(n)
	return n
}

// Overdrawn implements lease.Overdrawer.
func (s *remoteSource) Overdrawn() bool {
	s.b.mu.Lock()
	defer s.b.mu.Unlock()
	return s.overdraft != nil
}

// TakeOverdraft implements lease.Overdrawer.
func (s *remoteSource) TakeOverdraft() (reserved, spent int64) {
	s.b.mu.Lock()
	defer s.b.mu.Unlock()
	if o := s.overdraft; o != nil {
		reserved = o.reserved
		spent = o.spent
		s.overdraft = nil
	}
	return reserved, spent
}
