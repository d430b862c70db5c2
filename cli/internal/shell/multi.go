package shell

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
	"github.com/zabkeeper/zabkeeper/wire"
)

func multiCommand() *command {
	return &command{
		name:     "multi",
		args:     "[FILE]",
		short:    "Carry out several changes, either all or none",
		examples: []string{"changes.txt"},
		long: `Each line of FILE, or of standard input, is a create, set, delete or check, as in
a script. check demands that a znode exists, and with -v that it has this version.
If a line fails, the error names it. In a script and at the prompt, name a FILE.
A script ends at a multi that fails. A pipe does not tell whether its writer has
failed halfway, so prefer: program >FILE && zabkeeper multi FILE

  printf 'check -v 3 /app/config\ncreate /app/ready\n' | zabkeeper multi`,
		maxArgs:   1,
		mutates:   true,
		noTimeout: true, // reading the input may take long
		topLevel:  true,
		run:       runMulti,
	}
}

// operationNamed returns the syntax of a line of a multi, or nil.
func operationNamed(name string) *command {
	switch name {
	case "create", "set", "delete":
		return commandNamed(name)
	case "check":
		return &command{
			name:    name,
			args:    "PATH",
			minArgs: 1,
			maxArgs: 1,
			paths:   1,
			mutates: true, // it decides whether the other lines write
			flags:   func(f *pflag.FlagSet) { versionFlag(f, "znode") },
		}
	}
	return nil
}

// operation is a line of a multi. It does not keep the line's flags, which take kilobytes.
type operation struct {
	line        int
	name        string
	path, typed string
	data        []byte
	version     int32
	options     client.CreateOptions
	stat        bool // set -s
}

// transaction collects the lines of a multi.
type transaction struct {
	operations   []operation
	bytes        int // a lower bound on the size of the request
	hasEphemeral bool
}

func runMulti(ctx context.Context, sh *shell, in *input) (result, error) {
	text, err := sh.multiText(ctx, in)
	if err != nil {
		return result{}, err
	}
	t, err := sh.parseMulti(ctx, text)
	if err != nil {
		return result{}, err
	}
	if !sh.link.active {
		if err := t.chooseACLs(ctx, sh.client); err != nil {
			return result{}, err
		}
	}
	ctx, cancel := sh.withTimeout(ctx)
	defer cancel()
	results, err := sh.client.Multi(ctx, t.ops())
	if err != nil {
		return result{}, t.explain(results, err)
	}
	if t.hasEphemeral {
		sh.warnOfShortSession()
	}
	return t.report(results), nil
}

// multiText returns the lines of a multi.
func (sh *shell) multiText(ctx context.Context, in *input) ([]byte, error) {
	file, named := in.arg(0)
	switch {
	case named && file != "-":
		return sh.readFile(ctx, file)
	case sh.mode != oneCommand:
		return nil, &usageError{"name a FILE, or pipe the lines into 'zabkeeper multi'"}
	}
	if _, typed := console.Terminal(sh.Stdin); typed {
		_, _ = fmt.Fprintln(sh.Stderr, "Type one create, set, delete or check on each line, and then Ctrl-D.")
	}
	return sh.readStdin(ctx)
}

func (sh *shell) parseMulti(ctx context.Context, text []byte) (*transaction, error) {
	outer := sh.mode
	sh.mode = script // so no line takes its data from standard input
	defer func() { sh.mode = outer }()

	t := &transaction{}
	lines := scanLines(bytes.NewReader(text))
	number := 1
	for ; lines.Scan(); number++ {
		line := strings.TrimSpace(lines.Text())
		if line == "" || line[0] == '#' {
			continue
		}
		if name, _ := cutWord(line); strings.ContainsRune(name, 0) { // data may have NUL bytes
			return nil, &usageError{textfile.Check("the input", text).Error()}
		}
		switch err := t.add(ctx, sh, number, lines.Text()); {
		case errors.Is(err, errInterrupted):
			return nil, err
		case err != nil:
			return nil, &usageError{fmt.Sprintf("line %d: %s", number, console.PlainWords(err))}
		case t.bytes > sh.requestBytesMax():
			return nil, fmt.Errorf("line %d: %w: the limit is %d bytes; nothing was changed", number, client.ErrTooLarge, sh.requestBytesMax())
		}
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return nil, &usageError{fmt.Sprintf("line %d is longer than %d bytes; give its data with --file", number, lineBytesMax)}
	case err != nil:
		return nil, fmt.Errorf("line %d: %w", number, err)
	case len(t.operations) == 0:
		return nil, &usageError{"the input has no create, set, delete or check"}
	}
	return t, nil
}

// parseOperation returns the command of a line, and its arguments.
func (sh *shell) parseOperation(line string) (string, *input, error) {
	name, rest := cutWord(strings.TrimRight(line, "\r\n"))
	c := operationNamed(name)
	if c == nil {
		return "", nil, fmt.Errorf("%q is not create, set, delete or check", wording.Excerpt(name))
	}
	words, err := c.split(rest)
	if err != nil {
		return "", nil, err
	}
	in, err := c.parse(words)
	if err == nil {
		err = sh.checkFlags(c, in, words)
	}
	if err != nil {
		return "", nil, err
	}
	for _, flag := range []string{ifMissing, ifExists} {
		if in.flags.Lookup(flag) != nil && in.bool(flag) {
			return "", nil, fmt.Errorf("--%s is not available in a multi, which carries out every line or none", flag)
		}
	}
	return name, in, cmp.Or(c.emptyName(in), c.emptyArgument(in), sh.checkQuotes(c, rest))
}

// operationBytesMin is the minimum size of an operation in a request, not counting its path and data. It consists of a
// header, a length and a version.
const operationBytesMin = 9 + 4 + 4

func (t *transaction) add(ctx context.Context, sh *shell, number int, line string) error {
	name, in, err := sh.parseOperation(line)
	if err != nil {
		return err
	}
	o := operation{line: number, name: name, path: in.args[0], typed: in.typed}
	switch name {
	case "create":
		if o.options, err = sh.createOptions(in); err != nil {
			return err
		}
		t.hasEphemeral = t.hasEphemeral || in.bool("ephemeral")
		o.data, err = sh.data(ctx, in)
	case "set":
		o.stat, o.version = in.bool("stat"), in.version()
		o.data, err = sh.setData(ctx, in)
	default:
		o.version = in.version()
	}
	t.operations = append(t.operations, o)
	t.bytes += operationBytesMin + len(o.path) + len(o.data)
	return err
}

// chooseACLs gives each create without an ACL that of its nearest parent, which an earlier line may create.
func (t *transaction) chooseACLs(ctx context.Context, zk *client.Client) error {
	var inheriting []string
	for i := range t.operations {
		if o := &t.operations[i]; o.name == "create" && o.options.ACL == nil {
			inheriting = append(inheriting, o.path)
		}
	}
	chooser := defaultacl.New(zk, defaultacl.ForData)
	chooser.ReadAhead(ctx, inheriting)
	for i := range t.operations {
		o := &t.operations[i]
		var err error
		switch o.name {
		case "delete":
			chooser.WillDelete(o.path)
		case "create":
			o.options.ACL, err = chooser.Plan(ctx, defaultacl.Create{
				Path: o.path, ACL: o.options.ACL, Parents: o.options.Parents, Sequential: o.options.Mode.Sequential(),
			})
		}
		if op, ok := errors.AsType[*client.OpError](err); ok && !isUnanswered(err) && !errors.Is(err, client.ErrNotSent) {
			return o.failed(client.Describe(op.Err))
		}
		if _, refused := errors.AsType[*defaultacl.RefusalError](err); refused {
			return o.failed(adviseACL(err, "give an ACL after DATA").Error())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *transaction) ops() *client.Ops {
	ops := new(client.Ops)
	for _, o := range t.operations {
		switch o.name {
		case "create":
			ops.Create(o.path, o.data, o.options)
		case "set":
			ops.Set(o.path, o.data, o.version)
		case "delete":
			ops.Delete(o.path, o.version)
		case "check":
			ops.Check(o.path, o.version)
		}
	}
	return ops
}

func (o operation) failed(why string) error {
	return fmt.Errorf("line %d: %s %s: %s; nothing was changed", o.line, o.name, o.typed, why)
}

// explain names the line that has caused an error. Errors of the whole request, such as a lost connection, stay as they are.
func (t *transaction) explain(results []client.Result, err error) error {
	refusal, ok := errors.AsType[*client.OpError](err)
	if !ok {
		return err
	}
	why := client.Describe(refusal.Err)
	var failed int
	switch {
	case results != nil:
		failed = slices.IndexFunc(results, func(r client.Result) bool { return !errors.Is(r.Err, wire.ErrRuntimeInconsistency) })
	case errors.Is(err, client.ErrUnsupported):
		failed = slices.IndexFunc(t.operations, func(o operation) bool { return o.options.Parents })
		why = "these servers cannot create parents in a multi, so give each parent a line"
	// The client library has refused to send the request, and its error names the invalid path.
	default:
		failed = slices.IndexFunc(t.operations, func(o operation) bool { return o.path == refusal.Path })
	}
	if failed < 0 {
		return err
	}
	o := t.operations[failed]
	if above := zpath.ParentOrRoot(o.path); o.name == "create" && above != "/" && errors.Is(err, client.ErrNoNode) {
		why = "parent " + above + " does not exist"
	}
	return o.failed(why)
}

// report returns what the lines would print as single commands.
func (t *transaction) report(results []client.Result) result {
	var text strings.Builder
	var values []map[string]any
	for i, o := range t.operations {
		value := map[string]any{"line": o.line, "command": o.name, "path": o.path}
		switch o.name {
		case "create":
			value["path"] = results[i].Path
			text.WriteString("Created " + results[i].Path + "\n")
		case "set":
			value["version"] = results[i].Stat.Version
			if o.stat {
				text.WriteString(addStat("", value, results[i].Stat).text)
			}
		}
		values = append(values, value)
	}
	return result{text.String(), values}
}
