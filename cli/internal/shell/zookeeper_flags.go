package shell

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/settings/connectstring"
)

// ZooKeeperFlags translates the flags of ZooKeeper's shell, which have one dash, for 'zabkeeper cli' and for a link
// with the name zkCli.sh. For the link, it also sets aside the flags that neither shell knows.
func ZooKeeperFlags(root *cobra.Command, args []string) []string {
	if len(args) > 1 && args[0] == "container" && args[1] == "zkCli.sh" { // from 'docker run IMAGE zkCli.sh'
		args = args[1:]
	}
	if len(args) == 0 || !slices.Contains([]string{"zkCli.sh", "cli", "shell"}, args[0]) {
		return args
	}
	out := []string{"cli"}
	isLink := args[0] == "zkCli.sh"
	if isLink {
		out = append(out, "--"+linkFlag)
	}
	if isLink && len(args) > 2 && args[1] == "--config" {
		out = append(out, "--"+linkDirFlag, args[2])
		args = args[2:]
	}
	for i := 1; i < len(args); i++ {
		if isLink {
			args = slices.Concat(args[:i], detachValue(args[i]), args[i+1:])
		}
		value := args[min(i+1, len(args)-1)]
		switch args[i] {
		case "-server":
			if isLink {
				out = append(out, serverFlags(value)...)
			} else {
				out = append(out, "--server", value)
			}
			i++
		case "-timeout": // in milliseconds
			out = append(out, "--session-timeout", value+"ms")
			i++
		case "-" + linkFileFlag:
			out = append(out, "--"+linkFileFlag, value)
			i++
		// These flags take a value. Copy it too, so that it is not mistaken for the command.
		case "--auth", "--server", "--cluster", "-c", "--ca", "--cert", "--key", "--timeout", "--session-timeout", "--output", "-o":
			out = append(out, args[i:min(i+2, len(args))]...)
			i++
		case "-" + linkWaitFlag:
			out = append(out, "--"+linkWaitFlag)
		default:
			switch {
			case !strings.HasPrefix(args[i], "-"), args[i] == "--":
				return append(out, args[i:]...)
			case isLink && !isOwnFlag(root, args[i]):
				name, _, _ := strings.Cut(args[i], "=") // the value may be a password
				out = append(out, tolerate("unknown flag "+wording.Excerpt(name)))
			default:
				out = append(out, args[i])
			}
		}
	}
	return out
}

// tolerate returns the flag that passes on a mistake which ZooKeeper's shell overlooks; see shell.checkTolerated.
func tolerate(mistake string) string { return "--" + linkToleratedFlag + "=" + mistake }

// detachValue splits a word such as -server=HOST or -serverHOST into the flag and its value. ZooKeeper's shell skips
// such a word, and then connects to localhost, which its author cannot have meant.
func detachValue(word string) []string {
	flag, value, attached := strings.Cut(word, "=")
	if attached && slices.Contains([]string{"-server", "-timeout", "-" + linkFileFlag}, flag) {
		return []string{flag, value}
	}
	if host, found := strings.CutPrefix(word, "-server"); found && host != "" && !attached {
		return []string{"-server", host}
	}
	return []string{word}
}

// serverFlags returns the flags for the link's -server. It rewrites the addresses that only Java understands.
func serverFlags(connectString string) (flags []string) {
	hosts, _ := connectstring.Split(connectString)
	if _, isService := resolver.ServiceName(hosts); isService {
		return []string{"--server", connectString}
	}
	addresses := strings.Split(hosts, ",")
	for i, address := range addresses {
		last := strings.LastIndexByte(address, ':')
		host, port := address, ""
		if last >= 0 {
			host, port = address[:last], address[last:]
		}
		if ip, err := netip.ParseAddr(host); err == nil && ip.Is6() {
			host = "[" + host + "]"
		} else if host == "0" {
			host = "localhost"
		}
		if port == ":" && host != "" {
			port = ""
			flags = append(flags, tolerate("no port after "+wording.Excerpt(address)))
		}
		addresses[i] = host + port
	}
	return append(flags, "--server", strings.Join(addresses, ",")+connectString[len(hosts):])
}

// isOwnFlag reports whether a word that begins with a dash is a flag of 'zabkeeper cli'. A letter with further text is
// one only if that text is a valid value, because -cmd does not name a cluster.
func isOwnFlag(root *cobra.Command, word string) bool {
	if long, isLong := strings.CutPrefix(word, "--"); isLong {
		name, _, _ := strings.Cut(long, "=")
		cli, _, err := root.Find([]string{"cli"})
		return name == "help" || err == nil && cli.Flag(name) != nil
	}
	letter, value := word[:min(2, len(word))], word[min(2, len(word)):]
	isExplicit := value == "" || value[0] == '='
	switch letter {
	case "-c":
		return isExplicit || slices.Contains(cluster.Names(), value)
	case "-o":
		return isExplicit || new(console.Format).Set(value) == nil
	}
	return word == "-r" || word == "-h" || word == "-help"
}
