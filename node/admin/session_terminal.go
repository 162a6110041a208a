package admin

import (
	"cmp"
	"crypto/sha256"
	"encoding/base32"
	"net/http"
	"strings"
	"time"

	"sluice/internal/wait"
	"sluice/node/admin/api"
	"sluice/tenant/login/session"
)

// The CLI signs in much as in the device authorization grant (RFC 8628), with the admin UI as the verification page.
// The identity provider therefore needs no additional OAuth client, and the browser may be on another machine. Unlike
// in the RFC, the user code is a digest of a secret that the CLI generates. So nothing is stored before an operator has
// approved the code, and somebody who sees the code gains nothing.

const (
	// TerminalPath is the page on which an operator enters the code.
	TerminalPath = "/ui/terminal"
	// terminalPrefix begins the bearer token that the CLI gets. The secret of its session follows.
	terminalPrefix = "sluice_session_"

	codeAlphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ" // Crockford's, without letters that look like others
	codeLength   = 12                                 // 60 bits
	// approvalTime is how long an approval waits for its command line, which asks every second.
	approvalTime = 15 * time.Second
)

// TerminalCode returns the code for the secret of a command line, such as 7K2M-Q9XD-41BT.
func TerminalCode(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	code := base32.NewEncoding(codeAlphabet).EncodeToString(sum[:])
	return code[:4] + "-" + code[4:8] + "-" + code[8:codeLength]
}

var asCode = strings.NewReplacer("-", "", " ", "", "O", "0", "I", "1", "L", "1")

// approvalName returns the storage key for the approval of a user code. ok is false if typed is not a well-formed code.
func approvalName(typed string) (name string, ok bool) {
	code := asCode.Replace(strings.ToUpper(typed))
	return "terminal " + code, len(code) == codeLength && strings.Trim(code, codeAlphabet) == ""
}

// approval is the encrypted record that an operator has approved a CLI login. It is stored like a login link, but it is
// not a [grant], so a browser cannot sign in with it.
type approval struct {
	For api.Operator `json:"for"`
}

// approveTerminal lets the command line with a code act as the caller, at most as long as the caller's session could.
func (s *Server) approveTerminal(c *api.Call, body struct{ Code string }) error {
	if c.Session == nil {
		return api.Conflict("Only a session of the admin UI can approve a code, not a token.")
	}
	name, ok := approvalName(body.Code)
	if !ok {
		return api.BadMember("#/code", "A code has twelve letters and digits, such as 7K2M-Q9XD-41BT.")
	}
	c.SetSubject("session", "")
	by := c.By
	by.Expires = c.Session.Record().Until
	ctx := c.R.Context()
	link, err := s.deps.Sessions.Store.BeginNamed(ctx, name, session.Record{
		App: session.Links, Subject: by.Name, Name: displayName(by), Role: by.Role.String(),
		Address: c.From.String(), Until: time.Now().Add(approvalTime),
	}, approval{by})
	if err != nil {
		return api.BadMember("#/code", "This code has been used. Run sluice auth login for a new one.")
	}
	for link.Record().Live(time.Now()) {
		if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	if !link.Record().Ended {
		return api.BadMember("#/code", "No terminal waits with this code. Correct it, or run sluice auth login again.")
	}
	return c.NoContent()
}

// signInTerminal issues a session token to the CLI that presents the secret behind an approved code. Only the first
// attempt in the cluster succeeds.
func (s *Server) signInTerminal(c *api.Call, body struct{ Secret string }) error {
	o, ctx := &s.deps.Sessions, c.R.Context()
	name, _ := approvalName(TerminalCode(body.Secret))
	link := o.Store.Find(ctx, session.Links, name, time.Now())
	var approved approval
	if link == nil || !link.Read(link.Record(), &approved) || !link.TryLock(ctx, 1, session.NewHolder()) {
		return c.NoContent()
	}
	link.End(ctx)
	lasts := cmp.Or(o.MaxAge, defaultMaxAge)
	_, text, err := s.beginGrant(c, session.Operators, grant{Operator: approved.For}, 0, lasts)
	if err != nil {
		return err
	}
	c.By = approved.For
	c.SetSubject("session", "")
	return c.Respond(http.StatusCreated, map[string]string{"token": terminalPrefix + text})
}

// terminalSession returns the valid session that the bearer token of a command line stands for, or nil.
func (s *Server) terminalSession(r *http.Request, token string) *operatorSession {
	text, ok := strings.CutPrefix(token, terminalPrefix)
	if !ok {
		return nil
	}
	return s.findGrant(r, session.Operators, text)
}

// operatorOfTerminal returns the operator of a CLI token. Sessions and links that are made with it expire no later.
func (s *Server) operatorOfTerminal(r *http.Request, token string) (api.Operator, error) {
	x := s.terminalSession(r, token)
	if x == nil {
		return api.Operator{}, ErrStaleToken
	}
	by := x.Operator
	by.Expires = x.Record().Until
	return by, nil
}

// endTerminalSession ends the session of a command line on every node, and returns it, or nil.
func (s *Server) endTerminalSession(c *api.Call) *operatorSession {
	_, token, _ := strings.Cut(c.R.Header.Get("Authorization"), " ")
	x := s.terminalSession(c.R, token)
	if x != nil {
		x.End(c.R.Context())
	}
	return x
}
