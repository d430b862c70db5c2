package members

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// newCAScript has the stages in which the playbook replace_ca changes the operator's folder.
const newCAScript = "../../packaging/ansible/playbooks/files/new-ca.sh"

// TestLeakedKeyIsLockedOut takes the manual's steps while a client, a server and a backup are connected with old keys.
func TestLeakedKeyIsLockedOut(t *testing.T) {
	t.Parallel()
	hosts := newHosts(t, 4)
	members, guest := hosts[:3], hosts[3]
	dir := members[0].Dir
	enter := func(line string) {
		const prelude = `cd "$1"; program=$2; zabkeeper() { "$program" "$@"; }; `
		processes.Must(t, "sh", "-ec", prelude+line, "sh", dir, processes.Binary)
	}
	background := func(name string, args ...string) {
		p, err := process.Start(exec.Command(processes.Binary, args...), dir+"/"+name+".log")
		require.NoError(t, err)
		t.Cleanup(p.Kill)
	}
	nodes := members[0].nodesFlag(members...)
	enter("zabkeeper cert --nodes nodes.txt --dir tls --client admin,client --host " + guest.Host)
	enter("cp -r tls leaked; cp tls/server-1.pem leaked/server-4.pem; cp -r tls etc")
	names := certificates.Issued(dir + "/tls")
	for _, h := range members {
		h.serve(fmt.Sprint("--id=", h.ID), nodes, "--tls", dir+"/etc")
	}
	for _, h := range members {
		h.awaitServing()
	}

	leaked, first := dir+"/leaked", members[0].Client
	guest.serve(guest.joinFlags(members[0], "--tls", leaked)...)
	guest.awaitServing()
	background("backup", "backup", "create", "--continuous", "--tls-dir", leaked, dir+"/backups", first)
	background("client", "watch", "/", "--ca", dir+"/etc/ca.pem", "--cert", leaked+"/admin.pem", "--server", first)
	processes.Eventually(t, "all three are connected", func() bool {
		return countGuests(t, members) == 1 && len(certificatesInUse(t, first)) == 2
	})

	script, err := filepath.Abs(newCAScript)
	require.NoError(t, err)
	for _, stage := range []string{"make", "trust", "use", "distrust", "finish"} {
		enter(fmt.Sprintf(`sh '%s' %s "$program" <nodes.txt; cp tls/* etc`, script, stage))
	}
	enter("cat tls/ca.pem >>leaked/ca.pem") // the new CA's certificate is no secret
	for _, h := range members {
		h.Kill()
		h.cluster.Start(h.Server)
		h.cluster.AwaitServing(members[0].Server, members[1].Server, members[2].Server)
	}

	require.Zero(t, countGuests(t, members))
	require.Empty(t, certificatesInUse(t, first))
	_, err = processes.Run("get", "/", "--timeout=1s", "--ca", dir+"/tls/ca.pem", "--cert", leaked+"/admin.pem", "--server", first)
	require.Error(t, err)
	run(t, "get", "/", "--ca", dir+"/tls/ca.pem", "--cert", dir+"/tls/admin.pem", "--server", first)
	require.Equal(t, names, certificates.Issued(dir+"/tls"))
}

// countGuests returns how many servers follow the leader without being members.
func countGuests(t *testing.T, members []*host) (guests int) {
	for _, h := range members {
		var self wire.ServerStatus
		require.NoError(t, json.Unmarshal([]byte(h.Word("self")), &self))
		for _, follower := range self.Followers {
			if !follower.Member {
				guests++
			}
		}
	}
	return guests
}

// certificatesInUse returns the clients' subjects. It does not count a session that has lost its connection, whose address has no port.
func certificatesInUse(t *testing.T, server string) map[string]bool {
	var top struct {
		Clients []struct {
			Address    string
			Identities []string
		}
	}
	require.NoError(t, json.Unmarshal([]byte(run(t, "top", "--once", "-o", "json", "--server", server)), &top))
	subjects := map[string]bool{}
	for _, c := range top.Clients {
		for _, id := range c.Identities {
			if strings.Contains(c.Address, ":") && strings.HasPrefix(id, "x509:") {
				subjects[id] = true
			}
		}
	}
	return subjects
}
