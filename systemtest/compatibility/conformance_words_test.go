package compatibility

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

var wordRows = []row{
	{"SASL on a server without users", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		for _, token := range [][]byte{{}, []byte("x")} {
			answer, code := u.token(token)
			equal(t, "without users", fmt.Sprint(answer == nil, code), fmt.Sprint(true, wire.OK))
		}
	}},
	{"gtmk, stmk, hash", "", func(t *testing.T, server *Server) {
		equal(t, "gtmk", server.Word("gtmk"), "306")
		for _, mask := range []int64{-5, 0, 1 << 40, 306} {
			want := strconv.FormatInt(mask, 10)
			equal(t, "stmk", server.Word("stmk"+string(wire.AppendLong(nil, mask))), want)
			equal(t, "gtmk", server.Word("gtmk"), want)
		}
		equal(t, "stmk without a mask", server.Word("stmk"), "")

		u := connect(t, server)
		path := createRowRoot(t, u)
		for range 300 {
			u.set(path, "x", -1)
		}
		last, lines := uint64(0), 0
		for line := range strings.Lines(server.Word("hash")) {
			zxid, digest, ok := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
			z, err := strconv.ParseUint(zxid, 16, 64)
			if _, digestErr := strconv.ParseInt(digest, 10, 64); !ok || err != nil || digestErr != nil || z%128 != 0 ||
				z <= last {
				t.Errorf("hash: line %q after zxid 0x%x", line, last)
			}
			last, lines = z, lines+1
		}
		if lines < 2 {
			t.Errorf("hash: %d lines after more than 256 transactions", lines)
		}
	}},
}
