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
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"sluice/internal/must"
)

// caClient obtains certificates from a CA. The jobs of the leader call it, several at a time.
type caClient interface {
	// openAccount creates the account if there is none, and stores its URL.
	openAccount(context.Context) error
	// issue places one order. The outcome counts with an error, too.
	issue(context.Context, request) (outcome, error)
	// window returns when a certificate should be replaced, or errors.ErrUnsupported.
	window(ctx context.Context, id string) (window, error)
	// issuers returns the CA's names in CAA records, if they are known.
	issuers(context.Context) []string
	// close ends idle connections.
	close()
}

type request struct {
	domain, challenge string
	delegate          string // where the record of a DNS challenge goes; "": to the name that DNS delegates it to
	replaces          string // the ID of the certificate before; "": none
}

// outcome is the progress of an order.
type outcome struct {
	ordered         bool      // the CA may have counted the order
	challengeFailed bool      // it has counted a failed challenge
	noAddress       bool      // nothing was ordered, because the name has no address
	finalized       bool      // it may have counted a certificate
	down            bool      // it has not responded, or cannot serve the account
	retryAfter      time.Time // from its error response
	pem             []byte    // the chain and its key
}

type window struct {
	Start, End  time.Time
	explanation string
	retryAfter  time.Time
}

// errNoReplacement means that the CA rejects an order as the replacement of a certificate. It may accept it as an
// ordinary one.
var errNoReplacement = errors.New("the order is not accepted as a replacement")

// orderTimeout bounds an order, apart from the wait for a DNS record.
const orderTimeout = 10 * time.Minute

func (s *acmeClient) issue(ctx context.Context, r request) (out outcome, err error) {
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
	if !out.challengeFailed && isOutage(err) {
		out.down = true
		s.reset()
	}
	return out, err
}

// isOutage reports whether err means that the CA cannot be reached, or cannot serve the account.
func isOutage(err error) bool {
	if _, unreachable := errors.AsType[*url.Error](err); unreachable {
		return true
	}
	p, ok := errors.AsType[acme.Problem](err)
	return ok && (p.Status >= 500 || p.Type == acme.ProblemTypeAccountDoesNotExist)
}

func (s *acmeClient) order(ctx context.Context, c *acme.Client, account acme.Account, r request, out *outcome) error {
	id := acme.Identifier{Type: "dns", Value: r.domain}
	template := &x509.CertificateRequest{DNSNames: []string{r.domain}}
	if address, err := netip.ParseAddr(r.domain); err == nil {
		id.Type = "ip"
		template = &x509.CertificateRequest{IPAddresses: []net.IP{address.AsSlice()}}
	}
	if err := s.checkProfile(ctx, c); err != nil {
		return err
	}
	out.ordered = true
	order, err := c.NewOrder(ctx, account,
		acme.Order{Identifiers: []acme.Identifier{id}, Profile: s.Profile, Replaces: r.replaces})
	p, rejected := errors.AsType[acme.Problem](err)
	rateLimited := p.Type == acme.ProblemTypeRateLimited || !out.retryAfter.IsZero()
	if rejected && !rateLimited && r.replaces != "" {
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
		return errors.New("the CA has sent no certificate")
	}
	out.pem = slices.Concat(chains[0].ChainPEM, []byte("\n"), keyPEM)
	return nil
}

// authorize proves control of the name, unless the CA remembers an earlier proof.
func (s *acmeClient) authorize(
	ctx context.Context, c *acme.Client, account acme.Account, location string, r request, out *outcome,
) error {
	authz, err := c.GetAuthorization(ctx, account, location)
	if err != nil || authz.Status == acme.StatusValid {
		return err
	}
	i := slices.IndexFunc(authz.Challenges, func(c acme.Challenge) bool { return c.Type == r.challenge })
	if i < 0 {
		out.challengeFailed = true
		return fmt.Errorf("the CA does not offer the challenge %s", r.challenge)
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
	out.challengeFailed = authz.Status == acme.StatusInvalid
	return err
}

func (s *acmeClient) checkProfile(ctx context.Context, c *acme.Client) error {
	dir, err := c.GetDirectory(ctx)
	if err != nil || s.Profile == "" {
		return err
	}
	var offered []string
	if dir.Meta != nil {
		offered = slices.Sorted(maps.Keys(dir.Meta.Profiles))
	}
	if !slices.Contains(offered, s.Profile) {
		return fmt.Errorf("the CA has no profile %q; it has %q", s.Profile, offered)
	}
	return nil
}

// newKey returns a key, and the same in PEM.
func newKey() (*ecdsa.PrivateKey, []byte) {
	key := must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	return key, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: must.Get(x509.MarshalECPrivateKey(key))})
}

func (s *acmeClient) window(ctx context.Context, id string) (window, error) {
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
	w := window{
		Start:       info.SuggestedWindow.Start.UTC(),
		End:         info.SuggestedWindow.End.UTC(),
		explanation: info.ExplanationURL,
		retryAfter:  retryAfter(resp),
	}
	if resp.StatusCode != http.StatusOK || err != nil || !info.HasWindow() || !w.Start.Before(w.End) {
		return window{}, fmt.Errorf("the response %s has no window", resp.Status)
	}
	return w, nil
}

func (s *acmeClient) issuers(ctx context.Context) []string {
	if _, dir, err := s.directory(ctx); err == nil && dir.Meta != nil {
		return dir.Meta.CAAIdentities
	}
	return nil
}
