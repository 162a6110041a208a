package upstream

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/wait"
)

// podDomains is the search list of a pod. Only a resolver outside the cluster knows the last one.
var podDomains = []string{"shop.svc.cluster.local", "svc.cluster.local", "cluster.local", "ec2.internal"}

// silence is the record of a name whose queries get no response.
const silence = "silence"

// podResolver searches like Go's resolver in a pod, for a bubble of synctest.
type podResolver struct {
	records       sync.Map // an IPv4 address or the target of an alias, by full name
	silentOutside atomic.Bool
	silent        atomic.Bool
	queries       atomic.Int64
	delay         time.Duration // of each response
}

// start returns a service with this host, whose instances all accept connections.
func (p *podResolver) start(t *testing.T, host string) *Service {
	r := running(t, Options{Resolve: p.resolve, CanonicalName: p.canonicalName, Dial: p.dial})
	s := use(t, r, conf.Service{}, "http://"+host+":8000")
	time.Sleep(time.Second / 2) // so that the test never acts at the moment of a lookup
	return s
}

func (p *podResolver) search(ctx context.Context, name string) (canonical, address string, err error) {
	candidates := []string{name}
	if !strings.HasSuffix(name, ".") {
		candidates = nil
		for _, domain := range podDomains {
			candidates = append(candidates, name+"."+domain+".")
		}
		candidates = append(candidates, name+".")
	}
	for _, candidate := range candidates {
		p.queries.Add(1)
		if wait.Sleep(ctx, p.delay) != nil {
			return "", "", &net.DNSError{Err: "i/o timeout", Name: name, IsTimeout: true}
		}
		record, exists := p.records.Load(candidate)
		isOutside := !strings.HasSuffix(candidate, ".cluster.local.")
		if record == silence || p.silent.Load() || (isOutside && p.silentOutside.Load()) {
			err = &net.DNSError{Err: "i/o timeout", Name: name, IsTimeout: true}
			select {
			case <-ctx.Done():
				return "", "", err
			case <-time.After(10 * time.Second):
				continue
			}
		}
		if !exists {
			continue
		}
		if strings.HasSuffix(record.(string), ".") {
			return p.search(ctx, record.(string))
		}
		return candidate, record.(string), nil
	}
	return "", "", cmp.Or[error](err, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true})
}

func (p *podResolver) resolve(ctx context.Context, network, host string) ([]netip.Addr, error) {
	_, address, err := p.search(ctx, host)
	if err != nil || network == "ip6" {
		return nil, err
	}
	return []netip.Addr{netip.MustParseAddr(address)}, nil
}

func (p *podResolver) canonicalName(ctx context.Context, host string) (string, error) {
	canonical, _, err := p.search(ctx, host)
	return canonical, err
}

func (p *podResolver) dial(ctx context.Context, _, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address)
	if _, err := netip.ParseAddr(host); err != nil {
		if _, _, err := p.search(ctx, host); err != nil {
			return nil, err
		}
	}
	near, _ := net.Pipe()
	return near, nil
}

func wantAddressAfter(t *testing.T, s *Service, wait time.Duration, want string) {
	t.Helper()
	time.Sleep(wait)
	synctest.Wait() // for a lookup at this moment
	if got := strings.TrimSuffix(addresses(s), ":8000"); got != want {
		t.Errorf("after %v, requests go to %q, want %q", wait, got, want)
	}
}

func TestQueriesForANameWithoutAddressesDoNotGrowWithRequests(t *testing.T) {
	for _, hasRun := range []bool{false, true} {
		queries := map[int]int64{}
		for _, perSecond := range []int{1, 100} {
			synctest.Test(t, func(t *testing.T) {
				var p podResolver
				if hasRun {
					p.records.Store(fullName, "127.0.0.1")
				}
				s := p.start(t, "app")
				p.records.Clear()
				time.Sleep(time.Minute)
				p.queries.Store(0)
				for range 10 * perSecond {
					if _, err := exchange(s.Pick(0, nil), get("/"), new(Response)); kindOf(err) != Connect {
						t.Fatalf("got %v, want a failure to connect", err)
					}
					synctest.Wait()
					queries[perSecond] = p.queries.Load()
					time.Sleep(time.Second / time.Duration(perSecond))
				}
				p.records.Store(fullName, "127.0.0.2")
				time.Sleep(minLookupInterval)
				if _, err := s.Pick(0, nil).open(t.Context(), Timeouts{}); err != nil {
					t.Errorf("a second after the name is back: %v", err)
				}
				wantAddressAfter(t, s, 0, "127.0.0.2")
			})
		}
		// Each second has one lookup, of two families under at most six names. The last request may cause one more.
		if queries[100] > queries[1]+2*6 || queries[1] > 10*2*6 {
			t.Errorf("the queries in 10 s, by requests a second, are %v; want about the same, and at most 120", queries)
		}
	}
}

func TestWithoutRequestsAnAbsentNameIsLookedUpAtTheUsualInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p podResolver
		s := p.start(t, "app")
		time.Sleep(time.Minute)
		p.queries.Store(0)
		time.Sleep(10 * lookupInterval)
		if got := p.queries.Load(); got != 10*2*5 {
			t.Errorf("got %d queries, want 10 lookups of two families under five names", got)
		}
		p.records.Store(fullName, "127.0.0.1")
		wantAddressAfter(t, s, lookupInterval, "127.0.0.1")
	})
}

func TestNoRequestWaitsForASilentResolverBeyondItsConnectTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p podResolver
		p.silent.Store(true)
		s := p.start(t, "app")
		expect := func(connect time.Duration, want Kind, after time.Duration) {
			t.Helper()
			out, began := get("/"), time.Now()
			out.Timeouts.Connect = connect
			_, err := exchange(s.Pick(0, nil), out, new(Response))
			if kindOf(err) != want || time.Since(began) != after {
				t.Errorf("got %v after %v, want %v after %v", err, time.Since(began), want, after)
			}
		}
		expect(2*time.Second, ConnectTimeout, 2*time.Second) // during the first lookup
		time.Sleep(patientLookup + lookupTimeout)
		expect(time.Minute, Connect, time.Second)
		expect(time.Second/2, ConnectTimeout, time.Second/2)
	})
}

func TestAWholeNameNeedsNoResolverOutsideItsDomain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p podResolver
		p.records.Store(fullName, "127.0.0.1")
		s := p.start(t, strings.TrimSuffix(fullName, "."))
		p.silentOutside.Store(true)
		for _, address := range []string{"127.0.0.2", "127.0.0.3"} {
			p.records.Store(fullName, address)
			wantAddressAfter(t, s, lookupInterval+lookupTimeout, address)
		}
		p.records.Clear()
		wantAddressAfter(t, s, time.Minute, "")
		p.records.Store(fullName, "127.0.0.4")
		wantAddressAfter(t, s, lookupInterval+lookupTimeout, "127.0.0.4")
	})
}

func TestANameBehindASilentDomainIsFoundAfterAStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p podResolver
		p.records.Store(fullName, "127.0.0.1")
		p.silentOutside.Store(true)
		s := p.start(t, strings.TrimSuffix(fullName, "."))
		if _, err := s.Pick(0, nil).open(t.Context(), Timeouts{}); err != nil {
			t.Errorf("during the first lookup: %v", err)
		}
		wantAddressAfter(t, s, 0, "127.0.0.1")
		time.Sleep(time.Minute)
		p.records.Store(fullName, "127.0.0.2")
		wantAddressAfter(t, s, lookupInterval+lookupTimeout, "127.0.0.2")
	})
}

func TestAShortNameBehindASilentDomainIsFoundAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p podResolver
		p.records.Store("app.cluster.local.", "127.0.0.1")
		s := p.start(t, "app")
		p.records.Clear()
		wantAddressAfter(t, s, time.Minute, "")
		p.records.Store(fullName, silence)
		p.records.Store("app.cluster.local.", "127.0.0.2")
		wantAddressAfter(t, s, lookupInterval+10*time.Second, "127.0.0.2")
	})
}

// The service shop in the namespace dev also has a namesake on the internet.
func TestANameReturnsToTheFirstDomainThatHasIt(t *testing.T) {
	for host, later := range map[string]string{"app": "app.ec2.internal.", "shop.dev": "shop.dev."} {
		for _, isThereAtFirst := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				var p podResolver
				first := host + ".svc.cluster.local."
				p.records.Store(later, "127.0.0.2")
				if isThereAtFirst {
					p.records.Store(first, "127.0.0.1")
				}
				s := p.start(t, host)
				p.records.Delete(first)
				wantAddressAfter(t, s, lookupInterval, "127.0.0.2")
				p.records.Store(first, "127.0.0.1")
				wantAddressAfter(t, s, lookupInterval, "127.0.0.1")
			})
		}
	}
}

// The names of CDNs and load balancers often begin with the alias that points to them.
func TestAnAliasIsFollowedToItsNextTarget(t *testing.T) {
	for _, host := range []string{"app.example", "app.example."} {
		synctest.Test(t, func(t *testing.T) {
			var p podResolver
			p.records.Store("app.example.blue.example.", "127.0.0.1")
			p.records.Store("app.example.green.example.", "127.0.0.2")
			p.records.Store("app.example.", "app.example.blue.example.")
			s := p.start(t, host)
			wantAddressAfter(t, s, 0, "127.0.0.1")
			p.records.Store("app.example.", "app.example.green.example.")
			wantAddressAfter(t, s, lookupInterval, "127.0.0.2")
		})
	}
}

func TestTheFirstRequestFindsANameThatHasAppeared(t *testing.T) {
	for pause := 2 * minLookupInterval; pause < lookupInterval; pause += time.Second {
		synctest.Test(t, func(t *testing.T) {
			p := podResolver{delay: 10 * time.Millisecond}
			s := p.start(t, "app")
			time.Sleep(2 * lookupInterval)
			p.records.Store(fullName, "127.0.0.1")
			time.Sleep(pause)
			if _, err := s.Pick(0, nil).open(t.Context(), Timeouts{}); err != nil {
				t.Errorf("%v after the name has appeared: %v", pause, err)
			}
		})
	}
}

func TestARequestDoesNotWaitForANameThatIsNoLongerFollowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p podResolver
		e := p.start(t, "app").Pick(0, nil)
		time.Sleep(2 * minLookupInterval)
		p.silent.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ended := make(chan error)
		go func() { ended <- e.awaitAddress(ctx) }()
		synctest.Wait()
		use(t, e.reg, conf.Service{}, "http://127.0.0.9:8000")
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func TestASlowSearchReturnsToTheFirstDomainThatHasTheName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := podResolver{delay: 600 * time.Millisecond}
		p.records.Store("shop.dev.", "127.0.0.2")
		s := p.start(t, "shop.dev")
		wantAddressAfter(t, s, time.Minute, "127.0.0.2")
		p.records.Store("shop.dev.svc.cluster.local.", "127.0.0.1")
		wantAddressAfter(t, s, lookupInterval+lookupTimeout, "127.0.0.1")
	})
}

func TestAnOutageDoesNotReviveTheTargetOfADeletedAlias(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p podResolver
		p.records.Store("app.example.cdn.example.", "127.0.0.1")
		p.records.Store("app.example.", "app.example.cdn.example.")
		s := p.start(t, "app.example")
		wantAddressAfter(t, s, 0, "127.0.0.1")
		p.records.Delete("app.example.")
		wantAddressAfter(t, s, time.Minute, "")
		p.records.Store("app.example.", silence)
		wantAddressAfter(t, s, time.Minute, "")
	})
}

func TestAWholeNameBehindSeveralSilentDomainsIsFoundAfterAStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p podResolver
		for _, domain := range podDomains {
			p.records.Store(fullName+domain+".", silence)
		}
		p.records.Store(fullName, "127.0.0.1")
		s := p.start(t, strings.TrimSuffix(fullName, "."))
		wantAddressAfter(t, s, patientLookup, "127.0.0.1")
		p.records.Store(fullName, "127.0.0.2")
		wantAddressAfter(t, s, lookupInterval+lookupTimeout, "127.0.0.2")
	})
}

func TestAnOutageOfItsDomainLeadsAKnownNameToNoOutsideHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const inside = "shop.dev.svc.cluster.local."
		var p podResolver
		p.records.Store(inside, "127.0.0.1")
		s := p.start(t, "shop.dev")
		wantAddressAfter(t, s, 0, "127.0.0.1")
		p.records.Delete(inside)
		wantAddressAfter(t, s, time.Minute, "")
		for _, domain := range podDomains {
			p.records.Store("shop.dev."+domain+".", silence)
		}
		p.records.Store("shop.dev.", "127.0.0.2")
		wantAddressAfter(t, s, 2*time.Minute, "")
	})
}

func TestANewShortNameIsNotLookedUpBareAfterASilentSearch(t *testing.T) {
	for _, host := range []string{"shop", "shop.dev"} {
		synctest.Test(t, func(t *testing.T) {
			var p podResolver
			for _, domain := range podDomains {
				p.records.Store(host+"."+domain+".", silence)
			}
			p.records.Store(host+".", "127.0.0.2")
			s := p.start(t, host)
			wantAddressAfter(t, s, 2*time.Minute, "")
			p.records.Store(host+"."+podDomains[0]+".", "127.0.0.1")
			wantAddressAfter(t, s, 2*(patientLookup+lookupInterval), "127.0.0.1")
		})
	}
}

func TestAQueryForTheFullNameEndsWithItsContext(t *testing.T) {
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	ctx, cancel := context.WithCancel(t.Context())
	conn, err := dialUntilDone(ctx, "udp", silent.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	cancel()
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the wait for the name server ends with %v, want a closed connection", err)
	}
}
