package resolver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// nameService is a name service. An empty answer is a failure.
type nameService struct {
	delay  time.Duration
	answer []string
}

// fixture has a name service, and hosts that accept connections unless their address says otherwise.
type fixture struct {
	resolver
	nameService atomic.Pointer[nameService]
	lookups     atomic.Int32
}

const silent, refusing = "192.0.2.98", "192.0.2.99"

func newFixture(s nameService) *fixture {
	w := &fixture{}
	w.nameService.Store(&s)
	w.lookUp = func(_ context.Context, name string) (found []netip.Addr, err error) {
		w.lookups.Add(1)
		s := w.nameService.Load()
		if time.Sleep(s.delay); len(s.answer) == 0 {
			return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
		}
		for _, a := range s.answer {
			found = append(found, netip.MustParseAddr(a))
		}
		return found, nil
	}
	return w
}

type connection struct {
	net.Conn
	to string
}

// connect dials a name with a timeout of a second, and returns the address that it has reached.
func (w *fixture) connect(t *testing.T) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	nc, err := w.dial(ctx, func(ctx context.Context, _, address string) (net.Conn, error) {
		switch host, _, _ := net.SplitHostPort(address); host {
		case silent:
			<-ctx.Done()
			return nil, ctx.Err()
		case refusing:
			return nil, syscall.ECONNREFUSED
		default:
			return connection{to: host}, nil
		}
	}, "tcp", "zk1.test:2888")
	if err != nil {
		return "", err
	}
	return nc.(connection).to, nil
}

func (w *fixture) reaches(t *testing.T, want string) {
	t.Helper()
	if got, err := w.connect(t); got != want {
		t.Errorf("reached %q, %v, want %s", got, err, want)
	}
}

func TestALookupOutlivesItsCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(nameService{4500 * time.Millisecond, []string{"192.0.2.1"}})
		for range 4 {
			if _, err := w.connect(t); !errors.As(err, new(*net.DNSError)) {
				t.Errorf("before the answer: %v", err)
			}
		}
		if w.reaches(t, "192.0.2.1"); w.lookups.Load() != 1 {
			t.Errorf("%d lookups", w.lookups.Load())
		}
	})
}

func TestTheLastGoodAddressIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(nameService{0, []string{"192.0.2.1"}})
		reports := make(chan bool, 10)
		w.report = func(_ string, err error) { reports <- err == nil }
		w.reaches(t, "192.0.2.1")
		for _, failure := range []nameService{{0, nil}, {30 * time.Second, nil}, {5 * time.Second, []string{"192.0.2.2"}}} {
			w.nameService.Store(&failure)
			began := time.Now()
			w.reaches(t, "192.0.2.1")
			if w.reaches(t, "192.0.2.1"); time.Since(began) > refreshWaitMax {
				t.Errorf("%v: connecting took %v", failure, time.Since(began))
			}
			time.Sleep(time.Minute)
		}
		w.reaches(t, "192.0.2.2") // from the slow answer
		time.Sleep(time.Minute)
		w.nameService.Store(&nameService{time.Millisecond, []string{"192.0.2.3"}})
		w.reaches(t, "192.0.2.3") // a prompt answer counts at once
		if synctest.Wait(); len(reports) != 2 || <-reports || !<-reports {
			t.Error("want one report of the trouble, and one of its end")
		}
	})
}

// TestRefusedConnectionIsNotReportedAsDNSError: a refused connection tells the election at once that a server is down, so it must not turn into a
// DNS error while the name service is down.
func TestRefusedConnectionIsNotReportedAsDNSError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(nameService{0, []string{refusing}})
		for range 2 {
			if _, err := w.connect(t); !errors.Is(err, syscall.ECONNREFUSED) || errors.As(err, new(*net.DNSError)) {
				t.Errorf("got %v", err)
			}
			w.nameService.Store(&nameService{})
		}
	})
}

func TestEveryAddressIsTried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		newFixture(nameService{0, []string{silent, refusing, "192.0.2.1"}}).reaches(t, "192.0.2.1")
		if _, err := newFixture(nameService{0, []string{silent, refusing}}).connect(t); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the error of the first address", err)
		}
	})
}

func TestNamesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(nameService{time.Millisecond, []string{"192.0.2.1"}})
		for i := range hostsMax + 10 {
			_, _ = w.addresses(t.Context(), fmt.Sprint("guest", i))
			w.reaches(t, "192.0.2.1")
		}
		if len(w.hosts) != hostsMax || !w.tried("zk1.test") || w.tried("guest0") {
			t.Errorf("%d names, or the wrong ones", len(w.hosts))
		}
	})
}

// TestVanishedName: the name of a pod disappears until its successor is ready, and the last good address hides that.
func TestVanishedName(t *testing.T) {
	var vanished error
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(nameService{answer: []string{"192.0.2.1"}})
		w.reaches(t, "192.0.2.1")
		require.Equal(t, syscall.ECONNREFUSED, w.blame("zk1.test", syscall.ECONNREFUSED))
		w.nameService.Store(&nameService{})
		w.reaches(t, "192.0.2.1")
		vanished = w.blame("zk1.test", syscall.ECONNREFUSED)
	})
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	require.EqualError(t, WithAdvice(vanished), "lookup zk1.test: no such host")
	t.Setenv("KUBERNETES_SERVICE_HOST", "192.0.2.2")
	require.ErrorContains(t, WithAdvice(vanished), "publishNotReadyAddresses")
	require.ErrorIs(t, WithAdvice(vanished), syscall.ECONNREFUSED, "a refusal shows at once that a server has ended")
}
