package acme

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"sluice/internal/must"
)

// authority issues certificates. The jobs of the leader call it, several at a time.
type authority interface {
	// issue places one order. The outcome counts with an error, too.
	issue(context.Context, request) (outcome, error)
	// window returns when a certificate should be replaced, or errors.ErrUnsupported.
	window(ctx context.Context, id string) (window, error)
	// issuers returns the authority's names in CAA records, if they are known.
	issuers(context.Context) []string
	// close ends idle connections.
	close()
}

type request struct {
	domain, challenge string
	delegate          string // where the record of a DNS challenge goes; "": where DNS says
	replaces          string // the ID of the certificate before; "": none
}

// outcome says how far an order has come.
type outcome struct {
	ordered    bool      // the authority may have counted the order
	refused    bool      // it has counted a failed challenge
	finalized  bool      // it may have counted a certificate
	down       bool      // it has not answered, or cannot serve the account
	retryAfter time.Time // what its refusal says
	pem        []byte    // the chain and its key
}

type window struct {
	Start, End  time.Time
	explanation string
	retryAfter  time.Time
}

// errNoReplacement says that the authority refuses an order as the replacement of a certificate. It may accept it as an
// ordinary one.
var errNoReplacement = errors.New("the order is not accepted as a replacement")

// orderTimeout bounds an order, apart from the wait for a DNS record.
const orderTimeout = 10 * time.Minute

func (s *server) issue(ctx context.Context, r request) (out outcome, err error) {
	timeout := orderTimeout
	if s.DNS != nil {
		timeout += s.DNS.Wait.Std()
	}
	ctx, cancel := context.WithTimeout(withRetryAfter(ctx, &out.retryAfter), timeout)
	defer cancel()
	client, account, err := s.open(ctx)
	if err != nil {
		out.down = true
		return out, err
	}
	err = s.order(ctx, client, account, r, &out)
	p, answered := errors.AsType[acme.Problem](err)
	_, unreached := errors.AsType[*url.Error](err)
	if !out.refused && (unreached || answered && (p.Status >= 500 || p.Type == acme.ProblemTypeAccountDoesNotExist)) {
		out.down = true
		s.forget()
	}
	return out, err
}

func (s *server) order(ctx context.Context, c *acme.Client, account acme.Account, r request, out *outcome) error {
	id, template := acme.Identifier{Type: "dns", Value: r.domain}, &x509.CertificateRequest{DNSNames: []string{r.domain}}
	if address, err := netip.ParseAddr(r.domain); err == nil {
		id.Type, template.DNSNames, template.IPAddresses = "ip", nil, append(template.IPAddresses, address.AsSlice())
	}
	if err := s.checkProfile(ctx, c); err != nil {
		return err
	}
	out.ordered = true
	order, err := c.NewOrder(ctx, account,
		acme.Order{Identifiers: []acme.Identifier{id}, Profile: s.Profile, Replaces: r.replaces})
	if p, ok := errors.AsType[acme.Problem](err); ok && r.replaces != "" && out.retryAfter.IsZero() &&
		p.Type != acme.ProblemTypeRateLimited {
		return errNoReplacement
	}
	if err != nil {
		return err
	}
	for _, location := range order.Authorizations {
		if err := s.authorize(ctx, c, account, location, r, out); err != nil {
			return err
		}
	}
	key, keyPEM := newKey()
	csr, err := x509.CreateCertificateRequest(rand.Reader, template, key)
	if err != nil {
		return err
	}
	out.finalized = true
	if order, err = c.FinalizeOrder(ctx, account, order, csr); err != nil {
		return err
	}
	chains, err := c.GetCertificateChain(ctx, account, order.Certificate)
	if err != nil {
		return err
	}
	if len(chains) == 0 {
		return errors.New("the authority has sent no certificate")
	}
	out.pem = slices.Concat(chains[0].ChainPEM, []byte("\n"), keyPEM)
	return nil
}

// authorize proves control of the name, unless the authority remembers an earlier proof.
func (s *server) authorize(
	ctx context.Context, c *acme.Client, account acme.Account, location string, r request, out *outcome,
) error {
	authz, err := c.GetAuthorization(ctx, account, location)
	if err != nil || authz.Status == acme.StatusValid {
		return err
	}
	i := slices.IndexFunc(authz.Challenges, func(c acme.Challenge) bool { return c.Type == r.challenge })
	if i < 0 {
		out.refused = true
		return fmt.Errorf("the authority does not offer the challenge %s", r.challenge)
	}
	remove, err := s.m.present(ctx, s.setup, authz.Challenges[i], r)
	defer remove()
	if err != nil {
		return err
	}
	if _, err := c.InitiateChallenge(ctx, account, authz.Challenges[i]); err != nil {
		return err
	}
	authz, err = c.PollAuthorization(ctx, account, authz)
	out.refused = authz.Status == acme.StatusInvalid
	return err
}

func (s *server) checkProfile(ctx context.Context, c *acme.Client) error {
	dir, err := c.GetDirectory(ctx)
	if err != nil || s.Profile == "" {
		return err
	}
	var offered []string
	if dir.Meta != nil {
		offered = slices.Sorted(maps.Keys(dir.Meta.Profiles))
	}
	if !slices.Contains(offered, s.Profile) {
		return fmt.Errorf("the authority has no profile %q; it has %q", s.Profile, offered)
	}
	return nil
}

// newKey returns a key, and the same in PEM.
func newKey() (*ecdsa.PrivateKey, []byte) {
	key := must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	return key, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: must.Get(x509.MarshalECPrivateKey(key))})
}

func (s *server) window(ctx context.Context, id string) (window, error) {
	client, dir, err := s.directory(ctx)
	if err != nil {
		return window{}, err
	}
	if dir.RenewalInfo == "" {
		return window{}, errors.ErrUnsupported
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(dir.RenewalInfo, "/")+"/"+id, nil)
	if err != nil {
		return window{}, err
	}
	req.Header.Set("User-Agent", userAgent)
	resp, err := client.HTTPClient.Do(req)
	if err != nil {
		return window{}, err
	}
	defer resp.Body.Close()
	var info acme.RenewalInfo
	err = json.NewDecoder(io.LimitReader(resp.Body, 64<<10)).Decode(&info)
	w := window{info.SuggestedWindow.Start.UTC(), info.SuggestedWindow.End.UTC(), info.ExplanationURL, retryAfter(resp)}
	if resp.StatusCode != http.StatusOK || err != nil || !info.HasWindow() || !w.Start.Before(w.End) {
		return window{}, fmt.Errorf("the answer %s has no window", resp.Status)
	}
	return w, nil
}

func (s *server) issuers(ctx context.Context) []string {
	if _, dir, err := s.directory(ctx); err == nil && dir.Meta != nil {
		return dir.Meta.CAAIdentities
	}
	return nil
}
