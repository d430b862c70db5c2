package console

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/internal/spelling"
)

// DidYouMean returns the end of an error message about an unknown word: a suggestion if one of
// the known words is similar, otherwise "".
func DidYouMean(word string, known []string) string {
	if near := spelling.Nearest(word, known); near != "" && word != "" {
		return fmt.Sprintf("; did you mean %s?", near)
	}
	return ""
}

// wantedValues tells what to write for a flag, by pflag's name for its type.
var wantedValues = map[string]string{
	"int": "give a whole number", "uint32": "give a whole number", "float64": "give a number",
	"bool": "give true or false", "duration": "give a time such as 500ms, 10s or 5m",
	"intSlice": "give numbers separated by commas",
}

// The messages of cobra that UsageMistake rewords.
var (
	exclusive = regexp.MustCompile(`\[(\S+) ([^\s\]]+)[^\]]*\] were all set$`)
	required  = regexp.MustCompile(`^required flag\(s\) "([^"]+)"`)
	surplus   = regexp.MustCompile(`^unknown command ("[^"]*") for `)
	count     = regexp.MustCompile(`^(accepts|requires) .*arg\(s\), (only )?received (\d+)$`)
)

// UsageMistake rewords an error of cobra about the command line of c.
func UsageMistake(c *cobra.Command, err error) error {
	if set := exclusive.FindStringSubmatch(err.Error()); set != nil {
		return fmt.Errorf("--%s cannot be combined with --%s", set[1], set[2])
	}
	if missing := required.FindStringSubmatch(err.Error()); missing != nil {
		return fmt.Errorf("--%s is missing", missing[1])
	}
	if extra := surplus.FindStringSubmatch(err.Error()); extra != nil {
		return fmt.Errorf("unexpected argument %s", extra[1])
	}
	if wrong := count.FindStringSubmatch(err.Error()); wrong != nil {
		given, _ := strconv.Atoi(wrong[3])
		what := "too many arguments"
		if c.Args != nil && c.Args(c, make([]string, given+1)) == nil || given == 0 {
			what = "an argument is missing"
		}
		return fmt.Errorf("%s (usage: %s)", what, c.UseLine())
	}
	return err
}

// FlagMistake rewords an error of pflag about one of flags.
func FlagMistake(err error, flags *pflag.FlagSet) error {
	var unknown *pflag.NotExistError
	var invalid *pflag.InvalidValueError
	var missing *pflag.ValueRequiredError
	switch {
	case errors.As(err, &unknown) && unknown.GetSpecifiedShortnames() != "":
		return fmt.Errorf("unknown flag -%s", unknown.GetSpecifiedName())
	case errors.As(err, &unknown):
		var names []string
		flags.VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
		name := "--" + unknown.GetSpecifiedName()
		return fmt.Errorf("unknown flag %s%s", name, DidYouMean(name, names))
	case errors.As(err, &missing):
		return fmt.Errorf("--%s needs a value", missing.GetFlag().Name)
	case errors.As(err, &invalid):
		f := invalid.GetFlag()
		if unit, _ := pflag.UnquoteUsage(f); f.Value.Type() == "int" && unit == strings.ToUpper(unit) && unit != "NUMBER" {
			return fmt.Errorf("--%s %q: give a whole number of %s", f.Name, invalid.GetValue(), strings.ToLower(unit))
		}
		if wanted := wantedValues[f.Value.Type()]; wanted != "" {
			return fmt.Errorf("--%s %q: %s", f.Name, invalid.GetValue(), wanted)
		}
		return fmt.Errorf("--%s %q: %w", f.Name, invalid.GetValue(), invalid.Unwrap())
	}
	return err
}

// Plural returns a count of things, such as "1 node" or "2 nodes".
func Plural(n int, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return fmt.Sprintf("%d %s", n, thing)
}

// Copied says how much of a cluster was copied.
func Copied(nodes, sessions int64) string {
	return Plural(int(nodes), "node") + " and " + Plural(int(sessions), "session")
}

// Failed returns an error that ends the process because something failed, or nil if err is nil.
func Failed(err error) error {
	if err == nil {
		return nil
	}
	return Exit(StatusFailed, err)
}

// PlainWords explains errors of the system that tell users too little.
func PlainWords(err error) string {
	var op *net.OpError
	if errors.Is(err, syscall.EADDRINUSE) && errors.As(err, &op) && op.Addr != nil {
		return fmt.Sprintf("cannot listen on %s: the port is in use, perhaps by a ZooKeeper; "+
			"stop that program or choose another address", op.Addr)
	}
	if errors.Is(err, syscall.EADDRNOTAVAIL) && errors.As(err, &op) && op.Addr != nil {
		return notThisMachine(op.Addr)
	}
	if errors.Is(err, syscall.EACCES) && errors.As(err, &op) && op.Op == "listen" && op.Addr != nil {
		return fmt.Sprintf("cannot listen on %s: this user may not open ports below 1024; choose a higher one, or give the program "+
			"CAP_NET_BIND_SERVICE (in a unit file: AmbientCapabilities)", op.Addr)
	}
	if name, ok := errors.AsType[*net.DNSError](err); ok && errors.As(err, &op) && op.Op == "listen" {
		return fmt.Sprintf("cannot listen on %s: this machine cannot find the address of that name; correct it, or add it to /etc/hosts", name.Name)
	}
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		if text := explainFile(err, file); text != "" {
			return text
		}
	}
	if program, ok := errors.AsType[*exec.Error](err); ok {
		return program.Name + ": " + program.Err.Error()
	}
	return err.Error()
}

// explainFile explains errors of the system about a file, or returns "".
func explainFile(err error, file *fs.PathError) string {
	switch {
	case file.Path == "/dev/stdout": // Go's name for it, wherever the output goes
		return ""
	case errors.Is(err, syscall.ENOSPC) && file.Op == "preallocate":
		return fmt.Sprintf("the disk of %s has no room for the next part of the log, which takes segment_bytes (64 MiB by default); "+
			"free some space and try again", filepath.Dir(file.Path))
	case errors.Is(err, syscall.ENOSPC):
		return fmt.Sprintf("the disk of %s is full; free some space and try again", filepath.Dir(file.Path))
	case errors.Is(err, syscall.EROFS):
		return fmt.Sprintf("the file system of %s is read-only. Linux makes it so after an error of the disk, which dmesg shows; "+
			"repair it and mount it for writing, or choose another directory", filepath.Dir(file.Path))
	case errors.Is(err, syscall.ENOLCK):
		return fmt.Sprintf("the file system of %s has no locks, which keep two servers from using one directory; use a local disk, or mount "+
			"NFS with its lock service", filepath.Dir(file.Path))
	case errors.Is(err, syscall.ENOTDIR):
		return fmt.Sprintf("%s cannot be opened, because there is a file where a directory must be; move it away, or choose another directory",
			file.Path)
	}
	return ""
}

// ListenOnAll names the setting for servers that do not have the address at which others reach them.
const ListenOnAll = "listen_on_all, in zoo.cfg quorumListenOnAllIPs=true"

// notThisMachine explains that a server cannot listen on an address.
func notThisMachine(address net.Addr) string {
	return fmt.Sprintf("cannot listen on %s: this machine does not have that address; correct the number of this server, "+
		"or, if others reach the machine there through NAT, set %s", address, ListenOnAll)
}
