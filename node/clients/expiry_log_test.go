package clients

import (
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/tree"
)

func TestAStormOfExpiriesIsSummarized(t *testing.T) {
	var log strings.Builder
	srv := newServer(t, func(o *Options) { o.Log = zerolog.New(&log) })
	expiry := &tree.Expiry{Session: tree.Session{ID: 7, Owner: 2, TimeoutMs: 4000}, SilenceMs: 4100, Ephemerals: 3,
		Client: tree.Client{Address: "10.0.0.7", Identities: []string{"digest:a\n\x1b\u009b"}}, Examples: []string{"/a\u202e"}}
	for range 1000 {
		srv.service.LogExpiry(expiry)
	}
	srv.now += expiryPeriod
	srv.service.SweepTimeouts(time.Second)
	srv.service.LogExpiry(expiry)
	const line = `"session":"0x7","client":"10.0.0.7","identities":"digest:a\\n\\x1b\\u009b","client_server":2,"silence_ms":4100,` +
		`"timeout_ms":4000,"ephemerals":3,"paths":"/a\\u202e"`
	const summary = `"sessions":900,"ephemerals":2700,"clients":"10.0.0.7 (900)","client_servers":"2 (900)"`
	if got := log.String(); strings.Count(got, line) != expiryLinesMax+1 || strings.Count(got, summary) != 1 {
		t.Errorf("the log ends with %s", got[max(0, len(got)-600):])
	}
}

func TestTheExpiryOfALocalSessionIsLogged(t *testing.T) {
	var log strings.Builder
	srv := newServer(t, func(o *Options) { o.Log, o.LocalSessions.Enabled = zerolog.New(&log).Level(zerolog.InfoLevel), true })
	client := srv.connected()
	for range client.conn.terms.timeoutMs/1000 + 3 {
		srv.now += time.Second
		srv.service.SweepTimeouts(time.Second)
	}
	if got := log.String(); strings.Count(got, `"client":"10.0.0.1","client_server":1,"silence_ms":`) != 1 {
		t.Error(got)
	}
}
