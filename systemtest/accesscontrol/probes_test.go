package accesscontrol_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/wire"
)

// outsider reaches every port through a forwarder on the servers' machine. It has no certificate, and makes its login up.
type outsider struct {
	tls *tls.Config // nil for plain connections
}

const (
	fakeLogin = "any:thing"
	secret    = "the secret"
	// The name of an ephemeral znode, which some commands list.
	secretName = "/secret-name"
)

// probes are what a client can try at a port. Each reports whether it has worked.
var probes = map[string]func(s outsider, ctx context.Context, address string) bool{
	"read": func(s outsider, ctx context.Context, address string) bool {
		return s.inSession(ctx, address, func(k *client.Client) bool {
			data, _, _ := k.Get(ctx, "/secret")
			return string(data) == secret
		})
	},
	"copy": func(s outsider, ctx context.Context, address string) bool { // the first step of restore and import
		return s.inSession(ctx, address, func(k *client.Client) bool {
			_, err := k.Mirror(ctx, &wire.MirrorRequest{Step: wire.MirrorStatus})
			return err == nil
		})
	},
	"oper": func(s outsider, ctx context.Context, address string) bool {
		answer, _ := client.Ask(ctx, s.dial, address, "oper conf\n")
		return strings.Contains(answer, "dataDir=")
	},
	"top": func(s outsider, ctx context.Context, address string) bool {
		nc, err := s.dial(ctx, "tcp", address)
		if err == nil {
			_, err = top.Send(ctx, nc, top.Request{Op: top.OpOwner, Target: secretName, Login: &top.Login{Scheme: "digest", Credentials: fakeLogin}})
		}
		return err == nil
	},
	"page": func(s outsider, ctx context.Context, address string) bool {
		return strings.Contains(s.request(ctx, http.MethodGet, address, "/api/subtree?path=/secret"), secret)
	},
	"dump": func(s outsider, ctx context.Context, address string) bool {
		return strings.Contains(s.request(ctx, http.MethodGet, address, "/commands/%64ump"), secretName)
	},
	"snapshot": func(s outsider, ctx context.Context, address string) bool {
		return strings.Contains(s.request(ctx, http.MethodGet, address, "/commands/snapshot"), secret)
	},
	"restore": func(s outsider, ctx context.Context, address string) bool { // of a damaged file, which changes nothing
		return strings.Contains(s.request(ctx, http.MethodPost, address, "/commands/restore"), "damaged")
	},
	"observe": func(s outsider, ctx context.Context, address string) bool { // as a ZooKeeper server
		const observerInfo, leaderInfo = 16, 17
		nc, err := s.dial(ctx, "tcp", address)
		if err != nil {
			return false
		}
		defer func() { _ = nc.Close() }()
		defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
		hello := wire.AppendBuffer(wire.AppendLong(wire.AppendInt(nil, observerInfo), 0), wire.AppendLong(nil, 1))
		_, _ = nc.Write(wire.AppendInt(hello, -1))
		answer := make([]byte, 4)
		_, _ = io.ReadFull(nc, answer)
		return bytes.Equal(answer, wire.AppendInt(nil, leaderInfo))
	},
}

func (s outsider) dial(ctx context.Context, network, address string) (net.Conn, error) {
	nc, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil && s.tls != nil {
		nc = tls.Client(nc, s.tls)
	}
	return forwarded{nc}, err
}

// inSession gives up when the first connection fails.
func (s outsider) inSession(ctx context.Context, address string, try func(*client.Client) bool) bool {
	dialing, giveUp := context.WithCancel(ctx)
	defer giveUp()
	k, err := client.Dial(dialing, client.Options{Servers: []string{address}, Dialer: s.dial, Operator: true,
		OnState: func(c client.StateChange) {
			if c.Err != nil {
				giveUp()
			}
		}})
	if err != nil {
		return false
	}
	defer func() { _ = k.Close(ctx) }()
	return k.AddAuth(ctx, "digest", []byte(fakeLogin)) == nil && try(k)
}

func (s outsider) request(ctx context.Context, method, address, path string) string {
	return fetch(ctx, s.dial, method, address+path, "digest "+fakeLogin)
}

// fetch returns the body of an answer, or the error. dial encrypts, if anything does.
func fetch(ctx context.Context, dial client.Dialer, method, url, authorization string) string {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+url, nil)
	if err != nil {
		return err.Error()
	}
	if authorization != "" {
		r.Header.Set("Authorization", authorization)
	}
	answer, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = answer.Body.Close() }()
	text, _ := io.ReadAll(answer.Body)
	return string(text)
}
