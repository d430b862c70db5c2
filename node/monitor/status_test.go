package monitor

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/wire"
)

func standInMonitor() *Monitor {
	status := Status{Role: engine.Role{Mode: string(role.Follower), Leader: 2}, Mode: state.ReadWrite, Clients: 7, Znodes: 5}
	return ForStandIn(Options{Words: []string{"*"}, Version: "test"}, func() Status { return status })
}

// allWords tries all four letters, so that a new word cannot be forgotten here.
func allWords() (words []string) {
	for i := range 26 * 26 * 26 * 26 {
		var letters [4]byte
		for place := range letters {
			letters[place] = 'a' + byte(i%26)
			i /= 26
		}
		if word, known := wire.FourLetterWord(letters); known {
			words = append(words, word)
		}
	}
	return words
}

// A stand-in has none of a node's parts, so an answer that uses one would crash the server.
func TestStandInAnswersEveryWord(t *testing.T) {
	m := standInMonitor()
	for _, word := range allWords() {
		answer, _ := m.AnswerFourLetterWord(nil, word, make([]byte, 8))
		refused := strings.Contains(answer, ErrStandIn.Error())
		if answer == "" || refused != slices.Contains(unavailableOnStandIn, word) {
			t.Errorf("%s: the answer is %q", word, answer)
		}
	}
	answer, _ := m.AnswerFourLetterWord(nil, "srvr", nil)
	if want := "Connections: 7\nOutstanding: 0\nZxid: 0x0\nMode: follower\nNode count: 5\n"; !strings.HasSuffix(answer, want) {
		t.Errorf("srvr: got %q, want it to end with %q", answer, want)
	}
}

func TestStandInAnswersEveryRoute(t *testing.T) {
	m := standInMonitor()
	check := func(h http.Handler, method, path string, refused bool) {
		t.Helper()
		want := http.StatusOK
		if refused {
			want = http.StatusServiceUnavailable
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(method, path, nil))
		if w.Code != want {
			t.Errorf("%s: got status %d, want %d: %s", path, w.Code, want, w.Body)
		}
	}
	for _, path := range []string{"/metrics", "/livez", "/readyz", "/healthz?verbose"} {
		check(m.MetricsAndHealthHandler(), http.MethodGet, path, false)
	}
	admin := m.AdminCommandHandler("/commands", Trees{})
	for _, c := range commands {
		check(admin, http.MethodGet, "/commands/"+c.name, slices.Contains(unavailableOnStandIn, c.name))
	}
	for _, c := range privilegedCommands {
		check(admin, c.method, "/commands/"+c.name, true)
	}
}
