package shell

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/textfile"
)

func editCommand() *command {
	return &command{name: "edit", args: "PATH", short: "Edit a znode's data in $VISUAL or $EDITOR",
		minArgs: 1, maxArgs: 1, paths: 1, mutates: true, noTimeout: true, topLevel: true, run: runEdit,
		long: `If another client changes the znode in the meantime, its data stays. You see the difference,
and your text is kept in a file.`}
}

func runEdit(ctx context.Context, sh *shell, in *input) (result, error) {
	path := in.args[0]
	before, stat, err := sh.read(ctx, path)
	if err != nil {
		return result{}, err
	}
	dir, err := os.MkdirTemp("", "zabkeeper-edit-")
	if err != nil {
		return result{}, err
	}
	keep := false
	defer func() {
		if !keep {
			_ = os.RemoveAll(dir) // a leftover in the temporary directory does no harm
		}
	}()
	file := filepath.Join(dir, filepath.Base(cmp.Or(path[strings.LastIndexByte(path, '/')+1:], "root")))
	if err := os.WriteFile(file, before, 0o600); err != nil {
		return result{}, err
	}
	if err := sh.runEditor(file); err != nil {
		return result{}, err
	}
	after, err := textfile.ReadBytes(file, textfile.BytesMax)
	if err != nil {
		return result{}, err
	}
	if !bytes.HasSuffix(before, []byte("\n")) { // the editor has added the newline
		after = bytes.TrimSuffix(after, []byte("\n"))
	}
	if bytes.Equal(before, after) {
		return result{"Nothing was changed\n", map[string]any{"path": path, "version": stat.Version}}, nil
	}
	writing, cancel := sh.withTimeout(ctx)
	defer cancel()
	newStat, err := sh.client.Set(writing, path, after, stat.Version)
	if err == nil {
		value := map[string]any{"path": path, "version": newStat.Version}
		return result{fmt.Sprintf("Version %d is stored\n", newStat.Version), value}, nil
	}
	keep = true
	if errors.Is(err, client.ErrBadVersion) {
		err = sh.conflict(ctx, path, after)
	}
	return result{}, fmt.Errorf("%w\nyour text is in %s; to store it anyway: set --file %s %s", err, file, file, path)
}

// read returns the data of a node, and retries while connections are lost.
func (sh *shell) read(ctx context.Context, path string) (data []byte, stat client.Stat, err error) {
	err = sh.retry(ctx, func(ctx context.Context) (err error) {
		data, stat, err = sh.client.Get(ctx, path)
		return err
	})
	return data, stat, err
}

func (sh *shell) runEditor(file string) error {
	editor := cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR"), defaultEditor)
	c := userCommand(editor, file)
	c.Stdin, c.Stdout, c.Stderr = sh.Stdin, console.Direct(sh.Stdout), sh.Stderr
	if err := c.Run(); err != nil {
		return fmt.Errorf("the editor %q failed, and nothing was changed: %w", editor, err)
	}
	return nil
}

// conflict returns an error with the difference between the node's data and the user's.
func (sh *shell) conflict(ctx context.Context, path string, ours []byte) error {
	theirs, stat, err := sh.read(ctx, path)
	if err != nil {
		return err
	}
	changes := diff.Diff(fmt.Sprintf("%s, version %d", path, stat.Version), endLine(theirs), "your text", endLine(ours))
	_, unified, _ := strings.Cut(string(changes), "\n") // the first line repeats the two names
	return fmt.Errorf("another client changed the node in the meantime:\n%s", strings.TrimRight(unified, "\n"))
}

// endLine appends a newline. The data of most znodes has none, and the diff would point that out.
func endLine(text []byte) []byte { return slices.Concat(text, []byte("\n")) }
