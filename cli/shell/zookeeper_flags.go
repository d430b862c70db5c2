package shell

import (
	"slices"
	"strings"
)

// ZooKeeperFlags translates the flags of ZooKeeper's shell, which have one dash, for 'zabkeeper cli' and for a link
// with the name zkCli.sh.
func ZooKeeperFlags(args []string) []string {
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
		value := args[min(i+1, len(args)-1)]
		switch args[i] {
		case "-server":
			out = append(out, "--server", value)
			i++
		case "-timeout": // in milliseconds
			out = append(out, "--session-timeout", value+"ms")
			i++
		case "-" + linkFileFlag:
			out = append(out, "--"+linkFileFlag, value)
			i++
		// These flags take a value. Copy it too, so that it is not mistaken for the command.
		case "--auth", "--sasl", "--server", "--cluster", "-c", "--ca", "--cert", "--key", "--timeout", "--session-timeout":
			out = append(out, args[i:min(i+2, len(args))]...)
			i++
		case "-" + linkWaitFlag:
			out = append(out, "--"+linkWaitFlag)
		default:
			out = append(out, args[i])
			if !strings.HasPrefix(args[i], "-") {
				return append(out, args[i+1:]...)
			}
		}
	}
	return out
}
