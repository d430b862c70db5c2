package inforce

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCompareGroupsServersAndShowsNoHash(t *testing.T) {
	with := func(password string, more ...Setting) []Setting {
		return Seal(append(more, Setting{"tick_time", `"2s"`, "", ""}, Setting{"password", "(secret)", password, ""}), "nonce")
	}
	servers := map[uint32][]Setting{1: with("old"), 2: with("new", Setting{"later", "1", "", ""}), 3: with("new")}
	rows := Compare(servers)
	require.Equal(t, []Row{
		{"later", true, []Value{{Absent, []uint32{1, 3}}, {"1", []uint32{2}}}, nil},
		{"password", true, []Value{{"(secret)", []uint32{1}}, {"(secret)", []uint32{2, 3}}}, nil},
		{"tick_time", false, []Value{{`"2s"`, []uint32{1, 2, 3}}}, nil},
	}, rows)

	sent, err := json.Marshal(servers)
	require.NoError(t, err)
	require.NotContains(t, string(sent), "old")
	require.NotEqual(t, Seal(servers[1], "one"), Seal(servers[1], "another"))
}
