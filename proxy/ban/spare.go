package ban

import (
	"net/http"
	"slices"

	"sluice/proxy/reject"
)

// An automatic ban of an address spares callers whose credential the gateway has verified. BeforeAuth holds such a ban
// back if the request may be one of theirs. The pipeline calls StopSparing as soon as it turns out not to be.

// mayBeSpared judges a request by its head. A preflight passes if the gateway responds to it.
func (c *Check) mayBeSpared() bool {
	if c.head.HTTP.Method == http.MethodOptions {
		return true
	}
	return c.caller.MayHaveCredential() && !c.isLogin(c.head.Path)
}

// isLogin reports whether somebody could guess a password at a path, whatever credential comes with the guess.
func (c *Check) isLogin(path string) bool {
	return c.rules.detector.IsLogin(c.head.HTTP.Method, path)
}

// HoldsBackRejection reports whether StopSparing would reject the request.
func (c *Check) HoldsBackRejection() bool { return rejects(c.heldBack) && !c.mayBeExempt }

// StopSparing applies the automatic ban that is held back, if there is one, as BeforeAuth applies any other ban.
func (c *Check) StopSparing() *reject.Rejection {
	ban := c.heldBack
	c.heldBack = nil
	return c.applyUnlessExempt(ban)
}

// AfterCredential is StopSparing for a caller whom its credential does not spare. The owner of an expired token may learn
// that, so that a browser renews it.
func (c *Check) AfterCredential() *reject.Rejection {
	if c.heldBack == nil || c.caller.HasExpiredToken() || c.sparesCaller() {
		return nil
	}
	rej := c.StopSparing()
	if rej != nil {
		c.caller.Forget() // the rejection must not show whether an imported key was right
	}
	return rej
}

// sparesCaller reports whether the ban that is held back spares the caller. It does not spare a key that a customer has
// made since, or one account could go on guessing with ever new keys.
func (c *Check) sparesCaller() bool {
	key := c.caller.Key
	if key != nil && key.Maker.Subject != "" && !key.Created.Before(c.heldBack.Since) {
		return false
	}
	return c.caller.IsVerified()
}

// settleHeldBack decides about the ban that is held back, when the route and all readings of the path are known. A route
// that ignores credentials has made the caller anonymous by now.
func (c *Check) settleHeldBack() *reject.Rejection {
	if c.heldBack == nil {
		return nil
	}
	atLogin := c.isLogin(c.head.Path) || slices.ContainsFunc(c.otherPaths, c.isLogin)
	if atLogin || !c.sparesCaller() {
		return c.StopSparing()
	}
	return nil
}
