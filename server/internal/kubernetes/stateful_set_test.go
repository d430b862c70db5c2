package kubernetes

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestMembersFollowTheReplicas(t *testing.T) {
	line := func(n string) string { return "server." + n + "=zk-" + n + ":2888:3888:participant;2181" }
	self := &wire.ServerStatus{Config: "10000000a", Members: []string{line("1"), line("2"), line("3")},
		Followers: []wire.FollowerStatus{{Number: 2, Member: true, UpToDate: true}, {Number: 4, UpToDate: true, Row: line("4")},
			{Number: 5, Row: line("5")}, {Number: 6, UpToDate: true, Row: line("6")}}}
	for replicas, want := range map[int]client.Reconfig{
		5: {Joining: []string{line("4")}}, // server 5 is not up to date yet, and pod 6 should not exist
		3: {},
		1: {Leaving: []string{"2", "3"}},
		0: {}, // a pause
	} {
		want.IfConfig = 0x10000000a
		if got := reconfigForReplicas(self, replicas); !reflect.DeepEqual(got, want) {
			t.Errorf("%d replicas: got %+v, want %+v", replicas, got, want)
		}
	}
}

func TestPodWithoutARow(t *testing.T) {
	for host, want := range map[string]string{"zk-4": "5 zk-4.zk-servers.default.svc 3888 2888 2181", "zk-1": "", "other-4": "", "zk-x": ""} {
		table, err := config.ParseTable("nodes.txt", []byte("1 zk-0.zk-servers.default.svc 3888 2888 2181\n2 zk-1.zk-servers.default.svc 3888 2888 2181\n"))
		require.NoError(t, err)
		id, got := AddRowForNewPod(table, "zk", []string{host, "10.0.0.7"}), ""
		if id != 0 {
			got = (&config.Table{Rows: []config.Row{*table.Row(id)}}).Text()
		}
		if got != want && got != want+"\n" {
			t.Errorf("%s: got %q, want %q", host, got, want)
		}
	}
}

func TestPodsFollowTheirNames(t *testing.T) {
	table, err := config.ParseTable("nodes.txt", []byte("1 zk-0.new 3888 2888 2181\n2 zk-1.new 3888 2888 2181\n"))
	require.NoError(t, err)
	members := []wire.EnsembleServer{
		{Number: 1, Host: "zk-0.new"},
		{Number: 2, Host: "zk-1.old"},
		{Number: 3, Host: "zk-2.old", Observer: true},
		{Number: 4, Host: "zk-3.old"}, // it leaves
	}
	require.Equal(t, []string{
		"server.2=zk-1.new:2888:3888:participant;zk-1.new:2181",
		"server.3=zk-2.new:2888:3888:observer;zk-2.new:2181",
	}, linesForRenamedPods(members, 3, table, "zk"))
	require.Empty(t, linesForRenamedPods(members, 3, table, "other"))
}
