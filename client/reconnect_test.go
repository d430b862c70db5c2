package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/wire"
)

const errNotDone = wire.ErrRuntimeInconsistency

func TestSessionSurvivesLostConnections(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		id := w.client.SessionID()
		for i := range 5 {
			w.server.Drop()
			synctest.Wait()
			w.create(fmt.Sprintf("/%d", i), "") // not sent yet, so it waits for the next connection
		}
		if got := w.client.SessionID(); got != id || w.server.Sessions() != 1 {
			t.Errorf("got session %x of %d, want %x of 1", got, w.server.Sessions(), id)
		}
	})
}

func TestLostConnectionLeavesTheOutcomeUnknown(t *testing.T) {
	for _, tt := range []struct {
		name   string
		action clienttest.Action
		done   bool
	}{{"dropped before", clienttest.DropBefore, false}, {"dropped after", clienttest.DropAfter, true}} {
		t.Run(tt.name, func(t *testing.T) {
			withFixture(t, client.Options{}, func(w *fixture) {
				w.server.Decide(func(r clienttest.Request) clienttest.Action {
					if r.Op == wire.OpCreate2 {
						return tt.action
					}
					return clienttest.Answer
				})
				_, err := w.client.Create(w.Context(), "/a", nil, client.CreateOptions{})
				if !errors.Is(err, client.ErrConnectionLoss) {
					t.Errorf("got %v, want %v", err, client.ErrConnectionLoss)
				}
				if _, found, err := w.client.Exists(w.Context(), "/a"); found != tt.done || err != nil {
					t.Errorf("exists: got %v, %v, want %v", found, err, tt.done)
				}
			})
		})
	}
}

func TestExpiryIsFinal(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		ctx, c := w.Context(), w.client
		w.create("/a", "")
		_, _, changed, err := c.GetW(ctx, "/a")
		require.NoError(w, err)
		persistent, err := c.AddWatch(ctx, "/", client.Recursive)
		require.NoError(w, err)
		w.server.Expire()
		<-c.Done()
		for _, events := range []<-chan client.Event{changed, persistent.Events()} {
			if e := w.next(events); e.Type != client.EventEnded || e.Err != error(client.ErrSessionExpired) {
				t.Errorf("got event %d, %v, want EventEnded with ErrSessionExpired", e.Type, e.Err)
			}
			w.expectEnd(events)
		}
		for range 2 {
			if _, _, err := c.Get(ctx, "/a"); !errors.Is(err, client.ErrSessionExpired) {
				t.Errorf("get: got %v, want %v", err, client.ErrSessionExpired)
			}
		}
		require.NoError(w, persistent.Close(ctx))
		if got := w.changes()[len(w.changes())-1].State; got != client.StateExpired || c.State() != got {
			t.Errorf("got last state %v and %v, want %v", got, c.State(), client.StateExpired)
		}
	})
}

func TestClientLeavesASilentServer(t *testing.T) {
	withFixture(t, client.Options{SessionTimeout: 9 * time.Second}, func(w *fixture) {
		silent := true
		w.server.Decide(func(clienttest.Request) clienttest.Action {
			if silent {
				return clienttest.Ignore
			}
			return clienttest.Answer
		})
		started := time.Now()
		_, _, err := w.client.Get(w.Context(), "/")
		if took := time.Since(started); !errors.Is(err, client.ErrConnectionLoss) || took != 6*time.Second {
			t.Errorf("got %v after %v, want %v after two thirds of the timeout", err, took, client.ErrConnectionLoss)
		}
		w.server.Decide(nil)
		if _, _, err = w.client.Get(w.Context(), "/"); err != nil {
			t.Errorf("get on the next connection: %v", err)
		}
	})
}

func TestPingsKeepAnIdleSession(t *testing.T) {
	withFixture(t, client.Options{SessionTimeout: 3 * time.Second}, func(w *fixture) {
		pings := 0
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpPing {
				pings++
			}
			return clienttest.Answer
		})
		time.Sleep(time.Minute + time.Millisecond)
		synctest.Wait()
		w.server.Decide(nil)
		if pings != 120 || len(w.changes()) != 1 {
			t.Errorf("got %d pings and states %v in a minute, want 120 and one connection", pings, w.changes())
		}
	})
}

func TestContextEndsARequest(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		w.server.Refuse(true)
		w.server.Drop()
		synctest.Wait()
		_, _, err := w.client.Get(withTimeout(w.Context(), time.Second), "/")
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("get without a server: got %v, want %v", err, context.DeadlineExceeded)
		}
		_, err = w.client.Create(withTimeout(w.Context(), time.Second), "/late", nil, client.CreateOptions{})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("create without a server: got %v, want %v", err, context.DeadlineExceeded)
		}
		w.server.Refuse(false)
		w.create("/a", "")
		if _, found, err := w.client.Exists(w.Context(), "/late"); found || err != nil {
			t.Errorf("a create that was given up before it was sent: exists %v, %v", found, err)
		}
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Path == "/a" {
				return clienttest.Ignore
			}
			return clienttest.Answer
		})
		_, _, err = w.client.Get(withTimeout(w.Context(), time.Second), "/a")
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("get without an answer: got %v, want %v", err, context.DeadlineExceeded)
		}
		w.server.Decide(nil)
	})
}

func TestBackoffGrows(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		time.Sleep(2 * time.Second) // a good connection
		w.server.Refuse(true)
		before := len(w.changes())
		w.server.Drop()
		time.Sleep(time.Minute)
		if n := len(w.changes()) - before; n < 40 || n > 150 { // two servers, every 1 to 3 s
			t.Errorf("got %d attempts in a minute without a server, want about 70", n)
		}
		w.server.Refuse(false)
	})
}

// TestShortConnectionWithAReplyResetsBackoff: a connection that answered resets the backoff,
// however short it was. Otherwise clients would wait ever longer for a cluster whose leaders
// die one after the other.
func TestShortConnectionWithAReplyResetsBackoff(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		w.create("/a", "")
		started := time.Now()
		for range 40 {
			if _, _, err := w.client.Get(withTimeout(w.Context(), time.Minute), "/a"); err != nil {
				t.Fatalf("get: %v", err)
			}
			w.server.Drop()
			synctest.Wait()
		}
		if took := time.Since(started); took > 10*time.Second {
			t.Errorf("40 short connections spent %v waiting, want at most 10s", took)
		}
	})
}

func TestCloseWithoutAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New()
		c, err := client.Dial(t.Context(), client.Options{Servers: []string{"a:1"}, Dialer: s.Dial})
		require.NoError(t, err)
		s.Close()
		if err = c.Close(t.Context()); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("close: got %v, want %v", err, context.DeadlineExceeded)
		}
		if _, _, err = c.Get(t.Context(), "/"); !errors.Is(err, client.ErrClosed) {
			t.Errorf("get after close: got %v, want %v", err, client.ErrClosed)
		}
	})
}

func TestCloseWhoseAnswerIsLost(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpCloseSession {
				return clienttest.DropAfter
			}
			return clienttest.Answer
		})
		require.NoError(w, w.client.Close(w.Context()))
		if n := w.server.Sessions(); n != 0 {
			t.Errorf("got %d sessions after close, want 0", n)
		}
	})
}

func TestDialGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := errors.New("no route")
		dialer := func(context.Context, string, string) (net.Conn, error) { return nil, broken }
		_, err := client.Dial(withTimeout(t.Context(), 5*time.Second),
			client.Options{Servers: []string{"a:1"}, Dialer: dialer})
		if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, broken) {
			t.Errorf("got %v, want the deadline and the last error", err)
		}
	})
}

// TestHostileServer accepts a session and then sends garbage.
func TestHostileServer(t *testing.T) {
	frame := func(h wire.ReplyHeader) []byte { return wire.EndFrame(h.Append(wire.BeginFrame(nil)), 0) }
	for name, bytes := range map[string][]byte{
		"unsolicited reply":      frame(wire.ReplyHeader{Xid: 77}),
		"short frame":            {0, 0, 0, 1, 9},
		"negative length":        {0xff, 0xff, 0xff, 0xff},
		"huge length":            {0x7f, 0xff, 0xff, 0xff},
		"empty event":            frame(wire.ReplyHeader{Xid: wire.XidEvent}),
		"unsolicited auth reply": frame(wire.ReplyHeader{Xid: wire.XidAuth}),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var stateErrs []error
				dialer := func(context.Context, string, string) (net.Conn, error) {
					clientEnd, serverEnd := net.Pipe()
					go func() {
						defer serverEnd.Close()
						serverEnd.Read(make([]byte, 100))
						hello := wire.ConnectResponse{TimeoutMs: 4000, SessionID: 1, HasReadOnly: true}
						serverEnd.Write(wire.EndFrame(hello.Append(wire.BeginFrame(nil)), 0))
						serverEnd.Write(bytes)
						serverEnd.Read(make([]byte, 1)) // until the client hangs up
					}()
					return clientEnd, nil
				}
				c, err := client.Dial(t.Context(), client.Options{Servers: []string{"a:1"}, Dialer: dialer,
					OnState: func(s client.StateChange) { stateErrs = append(stateErrs, s.Err) }})
				require.NoError(t, err)
				time.Sleep(10 * time.Millisecond)
				synctest.Wait()
				if len(stateErrs) < 2 || !errors.Is(stateErrs[1], client.ErrProtocol) {
					t.Errorf("got %v, want %v", stateErrs, client.ErrProtocol)
				}
				c.Close(withTimeout(t.Context(), time.Second))
			})
		})
	}
}

func TestParseConnectString(t *testing.T) {
	tests := []struct {
		in, servers, chroot string
		bad                 bool
	}{
		{in: "h", servers: "[h:2181]"},
		{in: "h:1, g:2/a/b", servers: "[h:1 g:2]", chroot: "/a/b"},
		{in: "[::1]:7,[::2]/", servers: "[[::1]:7 [::2]:2181]"},
		{in: "", bad: true},
		{in: "/a", bad: true},
		{in: "h:1/a//b", bad: true},
		{in: "::1", bad: true},
	}
	for _, tt := range tests {
		servers, chroot, err := client.ParseConnectString(tt.in)
		if (err != nil) != tt.bad || !tt.bad && (fmt.Sprint(servers) != tt.servers || chroot != tt.chroot) {
			t.Errorf("%q: got %v %q %v, want %s %q", tt.in, servers, chroot, err, tt.servers, tt.chroot)
		}
	}
}

// TestDialSaysWhyItWaits: a program without a server must not be silent.
func TestDialSaysWhyItWaits(t *testing.T) {
	var log bytes.Buffer
	before := slog.Default()
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
	defer slog.SetDefault(before)
	for _, hasOnState := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			o := client.Options{Servers: []string{"zk1:2181"}, Dialer: func(context.Context, string, string) (net.Conn, error) {
				return nil, errors.New("connection refused")
			}}
			if hasOnState {
				o.OnState = func(client.StateChange) {}
			}
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			if _, err := client.Dial(ctx, o); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("got %v", err)
			}
		})
	}
	if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "zk1:2181") || !strings.Contains(text, "connection refused") {
		t.Errorf("logged %q, want one line with the reason", text)
	}
}

// TestHangUpsAreNotRetriedAtOnce: the server answers other requests, but always closes the connection when it gets a delete.
func TestHangUpsAreNotRetriedAtOnce(t *testing.T) {
	for _, answered := range []bool{false, true} {
		withFixture(t, client.Options{}, func(w *fixture) {
			w.server.Decide(func(r clienttest.Request) clienttest.Action {
				if r.Op == wire.OpDelete {
					return clienttest.DropBefore
				}
				return clienttest.Answer
			})
			began := time.Now() // fake time
			for range 100 {
				if answered {
					require.NoError(w, w.client.Sync(w.Context(), "/"))
				}
				if err := w.client.Delete(w.Context(), "/a", 0); !errors.Is(err, client.ErrConnectionLoss) {
					w.Fatalf("got %v, want a lost connection", err)
				}
			}
			if took := time.Since(began); took < time.Second {
				w.Errorf("100 attempts took %v", took)
			}
		})
	}
}
