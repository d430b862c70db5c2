package flagcheck

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/cli/internal/importkind"
	"github.com/zabkeeper/zabkeeper/node/faults"
)

const connection = "server cluster auth tls ca cert key"

var noLogin = always("this command opens no session").ignores("auth")

// commonForms apply to each command that has the flags.
var commonForms = []form{
	when("without --cert", lacksCertificate).ignores("key"),
	when("with --server", namesTwoAddresses).ignores("cluster"),
	without("quorum-cert").ignores("quorum-key"),
	replacedBy("json", "output"),
	replacedBy("output", "json"),
}

// forms has the commands of zabkeeper and of its shell. It omits the combinations that a command refuses itself.
var forms = map[string][]form{
	"cli":       {addressAt(0), replacedBy("auth", "sasl"), replacedBy("sasl", "auth")},
	"create":    {zero("ttl", "the znode does not expire")},
	"deleteall": {zero("limit", "the whole subtree is deleted")},
	"export":    {addressAt(0)},
	"get":       {when("with JSON or YAML", isStructured).ignores("base64")},
	"ls": {
		with("recursive").ignores("stat"),
		with("values").ignores("stat"),
		zero("limit", "all children are listed"),
		zero("page", "the default applies"),
	},
	"removewatches": {
		with("any").ignores("children data persistent recursive recursively"),
		with("recursive").ignores("children data persistent"),
		with("persistent").ignores("children data"),
		with("data").ignores("children"),
	},

	"chat": {addressAt(0)},
	"elect": {
		with("list").reads("list output session-timeout " + connection),
		without("list").ignores("output"),
	},

	"backup create": {
		addressAt(1),
		with("data").reads("data every keep metrics output"),
		zero("every", "the default applies"),
	},
	"backup restore": {
		addressAt(1),
		with("path").ignores("replace"),
		when("with --ca, --cert or their variables", namesCertificates).ignores("tls-dir"),
	},
	"balance":     {noLogin, with("nodes").ignores("server")},
	"node format": {when("without a number", hasNoArguments).ignores("yes timeout auth")},
	"status": {
		addressAt(0),
		with("nodes").ignores("server"),
		with("local").reads("local timeout output " + connection),
		when("with --local", func(l *line) bool { return l.has("local") && isStructured(l) }).ignores("output"),
		without("watch").ignores("interval"),
	},
	"top": {
		addressAt(0),
		with("page-token").reads("page-token once timeout output " + connection),
		when("without --watch", printsOnce).ignores("interval"),
	},
	"top end":     {addressAt(1)},
	"top owner":   {addressAt(1)},
	"top release": {addressAt(1)},
	"top slow":    {addressAt(1)},
	"word":        {addressAt(1)},

	"diff": {address(func(l *line) bool { return l.hasAddress(0) && l.hasAddress(1) })},
	"follow": {
		addressAt(1),
		with("json").ignores("hide server"),
		when("with --json and --leaders", func(l *line) bool { return l.has("json") && l.has("leaders") }).
			ignores(connection),
	},
	"import": {
		address(importHasAddress),
		when("on an import of ZooKeeper's files", imports(importkind.Directory)).ignores("replace counter-steps"),
		when("on an import of an export", imports(importkind.Export)).ignores("logs incomplete"),
		zero("counter-steps", "the default applies"),
	},
	"lead": {addressAt(1)},
	"migrate": {
		address(func(l *line) bool { return l.hasAddress(1) || l.has("finish") && l.hasAddress(len(l.args)-1) }),
		with("finish").reads("finish dry-run " + connection),
	},

	"config check": {
		without("zoocfg").ignores("one-by-one clients-know-all-servers"),
		without("server").ignores("cluster ca cert key"),
		when("on a node table alone; add --id", checksOnlyTable).ignores("tls zoocfg all-addresses"),
	},
	"serve": {
		with("ephemeral").reads("ephemeral client-address"),
		with("zoocfg").ignores("host ports priority"),
		without("zoocfg").ignores("one-by-one"),
	},

	"bench": {
		addressAt(0),
		workloads("set create get list latency watch sessions failover fill").ignores("reads"),
		workloads("create watch sessions failover").ignores("nodes"),
		workloads("list sessions").ignores("value equal-values"),
		workloads("sessions failover fill").ignores("warmup"),
		workloads("fill").ignores("duration"),
		when("without -o json", func(l *line) bool { return !isStructured(l) }).ignores("timeline"),
	},
	"fault": {address(faultHasAddress), noLogin},
	"simulate": {
		with("seed").reads("seed mode shrink clients seconds keep"),
		without("seed").ignores("shrink clients seconds keep"),
	},
}

// inherits reports whether a command reads a connection flag before its name, although it has no such flag itself.
func inherits(command, flag string) bool {
	switch {
	case command == "backup create", command == "lead":
		return true
	case command == "config check", strings.HasPrefix(command, "launcher "):
		return flag != "server" && flag != "auth"
	}
	return false
}

// mayBeEmpty reports whether an empty value needs no warning from this package.
func mayBeEmpty(command, flag string) bool {
	switch command + " --" + flag {
	case "ls --after", "ls --prefix": // a loop over pages begins like that
		return true
	case "chat --name", "chat --room", "backup restore --at", "backup restore --path": // these commands refuse it
		return true
	case "config check --server":
		return false
	}
	return flag == "server" || flag == "cluster" // see package emptyname
}

func hasNoArguments(l *line) bool { return len(l.args) == 0 }

func isStructured(l *line) bool {
	return l.has("json") || l.has("output") && l.value("output") != "text"
}

func printsOnce(l *line) bool {
	return !l.has("watch") && (l.has("once") || !l.onTerminal || isStructured(l))
}

func lacksCertificate(l *line) bool {
	return !l.has("cert", "cluster") && os.Getenv("ZABKEEPER_CERT") == ""
}

func namesCertificates(l *line) bool {
	return l.has("ca", "cert") || os.Getenv("ZABKEEPER_CA") != "" || os.Getenv("ZABKEEPER_CERT") != ""
}

func namesTwoAddresses(l *line) bool {
	return l.has("server") && strings.Contains(l.value("cluster"), ":")
}

func checksOnlyTable(l *line) bool { return l.has("nodes") && !l.has("id", "config", "data") }

func imports(kind importkind.Kind) func(*line) bool {
	return func(l *line) bool { return importkind.Of(l.args, l.value("logs")) == kind }
}

func importHasAddress(l *line) bool {
	if len(l.args) == 1 && imports(importkind.Export)(l) && !importkind.IsFile(l.args[0]) { // from standard input
		return l.hasAddress(0)
	}
	return l.hasAddress(1)
}

func faultHasAddress(l *line) bool {
	if !l.hasAddress(0) {
		return false
	}
	if _, err := strconv.Atoi(l.args[0]); err == nil { // a server's number, which the command looks up at --server
		return false
	}
	_, err := faults.Parse(l.args[0])
	return err != nil || len(l.args) == 2
}

func workloads(names string) form {
	return when("on this workload", func(l *line) bool {
		return slices.Contains(strings.Fields(names), cmp.Or(l.value("workload"), l.flags.Lookup("workload").DefValue))
	})
}
