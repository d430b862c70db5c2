package resolver

import (
	"context"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// reach dials a name with a Rotation, on a network that drops the packets for addresses with the prefix dropped.
func (w *fixture) reach(t *testing.T, r *Rotation, dropped string) (address string, took time.Duration) {
	t.Helper()
	began := time.Now()
	nc, err := w.dial(WithRotation(t.Context(), r), func(ctx context.Context, _, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		switch {
		case host == refusing:
			return nil, syscall.ECONNREFUSED
		case strings.HasPrefix(host, dropped):
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return connection{to: host}, nil
	}, "tcp", "zk.example:2181")
	require.NoError(t, err)
	return nc.(connection).to, time.Since(began)
}

func TestRotationVisitsEveryServer(t *testing.T) {
	const a, b, c = "192.0.2.1", "192.0.2.2", "192.0.2.3"
	for name, test := range map[string]struct {
		answer  []string
		rotates bool // the name service does
		want    []string
	}{
		"three servers":            {answer: []string{a, b, c}, want: []string{a, b, c, a, b}},
		"rotating answers":         {answer: []string{a, b, c}, rotates: true, want: []string{a, c, b, a, c}},
		"one refuses":              {answer: []string{refusing, a, b}, want: []string{a, b, a, b, a}},
		"one is silent":            {answer: []string{a, silent, b}, want: []string{a, b, a, b, a}},
		"only one has both stacks": {answer: []string{"2001:db8::1", a, b}, want: []string{"2001:db8::1", a, b, "2001:db8::1", a}},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, answer := newFixture(nameService{}), test.answer
			var r Rotation
			var reached []string
			for range test.want {
				w.nameService.Store(&nameService{answer: answer})
				r.Advance()
				address, _ := w.reach(t, &r, silent)
				reached = append(reached, address)
				if test.rotates {
					answer = slices.Concat(answer[2:], answer[:2])
				}
			}
			assert.Equal(t, test.want, reached, name)
			assert.True(t, r.HasSeveral(), name)
		})
	}
}

func TestRotationStaysUntilItAdvances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(nameService{answer: []string{"192.0.2.1", "192.0.2.2"}})
		var r Rotation
		for _, want := range []string{"192.0.2.1", "192.0.2.2"} {
			for range 2 {
				address, _ := w.reach(t, &r, silent)
				assert.Equal(t, want, address)
			}
			r.Advance()
		}
	})
}

// TestRotationKeepsThePreferredFamily: with the other family, the client has another address, which an ACL may not admit.
func TestRotationKeepsThePreferredFamily(t *testing.T) {
	for _, test := range []struct{ answer, want []string }{
		{
			answer: []string{"2001:db8::1", "192.0.2.1"},
			want:   []string{"2001:db8::1", "2001:db8::1", "2001:db8::1"},
		},
		{
			answer: []string{"192.0.2.1", refusing, "192.0.2.3", "2001:db8::1", "2001:db8::2", "2001:db8::3"},
			want:   []string{"192.0.2.1", "192.0.2.3", "192.0.2.1", "192.0.2.3"},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newFixture(nameService{answer: test.answer})
			var r Rotation
			var reached []string
			for range test.want {
				r.Advance()
				address, _ := w.reach(t, &r, silent)
				reached = append(reached, address)
			}
			assert.Equal(t, test.want, reached)
		})
	}
}

// TestRotationIsNotSlowedByABrokenFamily compares each attempt with a Dial that does not rotate.
func TestRotationIsNotSlowedByABrokenFamily(t *testing.T) {
	v4, v6 := []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"}, []string{"2001:db8::1", "2001:db8::2", "2001:db8::3"}
	for _, answer := range [][]string{
		{v4[0], v6[0]},
		{v6[0], v4[0]},
		slices.Concat(v4, v6),
		slices.Concat(v6, v4),
		slices.Concat(v4[:1], v6),
	} {
		for _, broken := range []string{"192.", "2001:"} {
			synctest.Test(t, func(t *testing.T) {
				w := newFixture(nameService{answer: answer})
				_, usual := w.reach(t, new(Rotation), broken)
				var r Rotation
				reached := map[string]bool{}
				for range 12 {
					r.Advance()
					address, took := w.reach(t, &r, broken)
					reached[address] = true
					assert.LessOrEqual(t, took, usual+otherFamilyHeadStart, "%v without %s", answer, broken)
				}
				working := slices.DeleteFunc(slices.Clone(answer), func(a string) bool { return strings.HasPrefix(a, broken) })
				assert.Len(t, reached, len(working), "%v without %s", answer, broken)
				assert.Equal(t, len(answer) > 2, r.HasSeveral())
			})
		}
	}
}
