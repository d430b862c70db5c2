package server

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/wire"
)

// lineForms returns every form of a server line, for a server with the host h.
func lineForms(t *testing.T) (forms []wire.EnsembleServer) {
	for _, servers := range []string{"h:1:2", "h:1:2:observer", "0.0.0.0:1:2", "h:1:2|other:3:4"} {
		for _, plain := range []string{"", "2181", "h:2181", "0.0.0.0:2181", "127.0.0.1:2181", "[::1]:2181"} {
			for _, secure := range []string{"", "2281", "h:2281", "0.0.0.0:2281", "127.0.0.1:2281", "[::1]:2281"} {
				forms = append(forms, parseLine(t, fmt.Sprintf("server.2=%s;%s;%s", servers, plain, secure)))
			}
		}
	}
	return forms
}

func parseLine(t *testing.T, line string) wire.EnsembleServer {
	s, err := wire.ParseEnsembleServer(line)
	require.NoError(t, err)
	return s
}

// storedForms returns the lines that the members can have for a written line.
func storedForms(written wire.EnsembleServer) []wire.EnsembleServer {
	row := config.RowOf(&written)
	row.Host = "h"
	current := *row.Server()
	// Releases before 0.18.0 store no secure port. If that leaves none, the server's only port is filled in, even if it demands TLS.
	earlier := current
	earlier.SecureHost, earlier.SecurePort = "", 0
	if earlier.ClientPort == 0 {
		earlier.ClientHost, earlier.ClientPort = "h", 2281
	}
	if current.SecurePort == 0 {
		return []wire.EnsembleServer{earlier}
	}
	// A leader of such a release fills in the client port of a line that has only a secure one.
	return []wire.EnsembleServer{current, earlier, memberlist.Dialled(current, false)}
}

// TestEveryLineThroughEveryChange checks that a change of the members changes only its own part of an operator's line.
func TestEveryLineThroughEveryChange(t *testing.T) {
	type line = wire.EnsembleServer
	move := func(host *string) {
		if *host == "h" {
			*host = "new"
		}
	}
	// A change is applied to the member, and to the line that is expected in the file. It returns false if it is not for this form.
	changes := map[string]func(member, want *line) bool{
		"none": func(_, _ *line) bool { return true },
		"role": func(member, want *line) bool {
			member.Observer, want.Observer = !member.Observer, !want.Observer
			return true
		},
		"ports for servers": func(member, want *line) bool {
			member.QuorumPort, want.QuorumPort = 5, 5
			return true
		},
		"host": func(member, want *line) bool {
			for _, host := range []*string{&member.Host, &member.ClientHost, &member.SecureHost, &want.Host, &want.ClientHost, &want.SecureHost} {
				move(host)
			}
			return want.Host == "new"
		},
		"another plain port": func(member, want *line) bool {
			hadPort := want.ClientPort != 0
			member.ClientHost, member.ClientPort, want.ClientHost, want.ClientPort = "", 2191, "", 2191
			return hadPort || member.SecurePort != 0 && want.SecurePort != 0
		},
		"another secure port": func(member, want *line) bool {
			member.ClientHost, member.ClientPort = want.ClientHost, want.ClientPort // as the operator types it
			member.SecureHost, member.SecurePort, want.SecureHost, want.SecurePort = "", 2291, "", 2291
			return true
		},
		"TLS only": func(member, want *line) bool {
			member.ClientHost, member.ClientPort, want.ClientHost, want.ClientPort = "", 0, "", 0
			member.SecureHost, member.SecurePort, want.SecureHost, want.SecurePort = "", 2292, "", 2292
			return true
		},
	}
	checked := 0
	for _, written := range lineForms(t) {
		for _, before := range storedForms(written) {
			for _, member := range storedForms(written) {
				for name, change := range changes {
					member, want := member, written
					if !change(&member, &want) {
						continue
					}
					checked++
					f := dynamicFile{lastMembers: []line{before}}
					text := f.rewriteServerLines(written.Line()+"\n", 1, []line{member})
					story := fmt.Sprintf("%s: the file has %s, and the member changes from %s to %s", name, &written, &before, &member)
					require.Equal(t, want.Line()+"\n", text, story)
					f.lastMembers = []line{member}
					require.Equal(t, text, f.rewriteServerLines(text, 1, []line{member}), "again; "+story)
				}
			}
		}
	}
	require.Greater(t, checked, 1000)
}

// An edit of a secure port does not change the table's hash, so the members have the former port for a while.
func TestEditedSecurePortStays(t *testing.T) {
	const edited = "server.2=h:1:2:participant;2181;2282\n"
	members := []wire.EnsembleServer{parseLine(t, "server.2=h:1:2;h:2181;h:2281")}
	f := dynamicFile{lastMembers: members}
	require.Equal(t, edited, f.rewriteServerLines(edited, 2, members))
}

func TestNewLineOpensNoSecurePort(t *testing.T) {
	const own = "server.1=a:1:2:participant\n"
	for added, want := range map[string]string{";b:2281": "", ";;b:2281": ";;b:2281", ";b:2281;b:2281": ";;b:2281"} {
		members := []wire.EnsembleServer{parseLine(t, "server.1=a:1:2;a:2281"), parseLine(t, "server.2=b:1:2"+added)}
		f := dynamicFile{tlsOnly: true}
		require.Equal(t, own+"server.2=b:1:2:participant"+want+"\n", f.rewriteServerLines(own, 1, members))
	}
}
