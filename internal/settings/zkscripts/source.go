package zkscripts

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
)

//go:embed source.sh
var sourceScript string

const (
	sourceTimeout     = time.Minute
	variablesBytesMax = 4 << 20
)

// ErrNotRun means that no shell file was run, so the caller must parse the directory's files instead. That happens if
// there is no bash, if there is no file to run, or if zkEnv.sh ignores --config, as Debian's does.
var ErrNotRun = errors.New("no shell file was run")

// ErrOtherUser means that Sourcing.Guarded is set, and another user can change a file that would have been run.
var ErrOtherUser = errors.New("this check runs no files that another user can change")

// Sourcing runs an installation's shell files as zkServer.sh does, to learn the variables that they set.
type Sourcing struct {
	Bin     string // the directory of the link zkServer.sh
	Command string // the argument of zkServer.sh, such as "start"
	// Config is set if the directory was given with --config, which is an argument for zkEnv.sh.
	Config bool
	// Guarded refuses to run a file that anyone but root or this process's user can change.
	Guarded bool
	Stderr  io.Writer // for what the files print
}

// Run returns the variables that concern ZooKeeper and Java. dir is the directory with the settings. zkEnv.sh may
// choose another directory, unless dirIsFixed is set, as it is when the user has given --config. If there is no
// zkEnv.sh, the files in dir are run directly.
func (s *Sourcing) Run(ctx context.Context, dir string, dirIsFixed bool) (map[string]string, error) {
	files := shellFiles(dir)
	zkEnv := Installation{s.Bin}.ZkEnv()
	sourced := files
	config := ""
	if zkEnv != "" {
		sourced = []string{zkEnv}
		if s.Config {
			config = dir
		}
	}
	bash := findBash()
	if bash == "" || len(sourced) == 0 {
		return nil, ErrNotRun
	}
	if err := s.checkFiles(dir, slices.Concat(files, sourced)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, bash, append([]string{"-c", sourceScript, s.Bin + "/zkServer.sh", config, s.Command}, sourced...)...)
	cmd.Env = append(os.Environ(), "ZOOBIN="+s.Bin, "ZOOBINDIR="+s.Bin, fmt.Sprint("_guarded=", s.Guarded && os.Geteuid() == 0))
	if dirIsFixed || zkEnv == "" {
		cmd.Env = append(cmd.Env, "ZOOCFGDIR="+dir)
	}
	variables, err := s.readVariables(ctx, cmd, sourced[0])
	if err == nil && zkEnv == "" {
		// If the directory is a copy of Debian's, its files still set ZOOCFGDIR to the original directory.
		variables["ZOOCFGDIR"] = dir
	}
	return variables, err
}

// shellFileNames are the files that zkEnv.sh sources. The name "environment" is Debian's.
var shellFileNames = []string{"zookeeper-env.sh", "java.env", "environment"}

// ReadShellFiles returns the contents of the files that Run may source directly, by path. A file that is missing or
// unreadable has nil. The argument 'bin' is the directory of the link zkServer.sh.
func ReadShellFiles(bin, dir string) map[string][]byte {
	const fileBytesMax = 1 << 20
	dir, _ = filepath.Abs(dir) // it fails only without a working directory, and the files are then unreadable
	var paths []string
	for _, name := range shellFileNames {
		paths = append(paths, filepath.Join(dir, name))
	}
	if zkEnv := (Installation{bin}).ZkEnv(); zkEnv != "" {
		paths = append(paths, filepath.Clean(zkEnv))
	}
	texts := map[string][]byte{}
	for _, path := range paths {
		texts[path] = nil
		if text, err := textfile.ReadBytes(path, fileBytesMax); err == nil {
			texts[path] = text
		}
	}
	return texts
}

// shellFiles returns the files in dir that zkEnv.sh would source.
func shellFiles(dir string) (files []string) {
	dir, _ = filepath.Abs(dir) // bash would search $PATH for a bare file name
	for _, name := range shellFileNames {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && !info.IsDir() || errors.Is(err, fs.ErrPermission) {
			files = append(files, filepath.Join(dir, name))
		}
	}
	return files
}

func (s *Sourcing) readVariables(ctx context.Context, cmd *exec.Cmd, file string) (map[string]string, error) {
	var out limitedBuffer
	cmd.Stdout = &out
	cmd.Stderr = s.Stderr
	cmd.WaitDelay = time.Second // the files may have started a program that keeps the pipes open
	err := cmd.Run()
	lines, complete := strings.CutSuffix(out.text.String(), "end\x00")
	switch {
	case complete:
	case ctx.Err() != nil:
		return nil, fmt.Errorf("%s has not finished within %v", file, sourceTimeout)
	case lines == "config ignored":
		return nil, ErrNotRun
	case strings.HasPrefix(lines, "foreign "):
		return nil, fmt.Errorf("%w, such as %s", ErrOtherUser, strings.TrimPrefix(lines, "foreign "))
	case err != nil:
		return nil, fmt.Errorf("%s ends the start script (%w), so ZooKeeper would not start either", file, err)
	default:
		return nil, fmt.Errorf("%s ends the start script, so ZooKeeper would not start either", file)
	}
	variables := map[string]string{}
	for line := range strings.SplitSeq(lines, "\x00") {
		if name, value, found := strings.Cut(line, "="); found {
			variables[name] = value
		}
	}
	return variables, nil
}

// limitedBuffer is a buffer whose Write fails if it would hold more than variablesBytesMax bytes.
type limitedBuffer struct{ text bytes.Buffer }

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if b.text.Len()+len(p) > variablesBytesMax {
		return 0, errors.New("the variables are too long")
	}
	return b.text.Write(p)
}

func findBash() string {
	if runtime.GOOS == "windows" {
		return ""
	}
	for _, name := range []string{"bash", "/bin/bash"} {
		if bash, err := exec.LookPath(name); err == nil {
			return bash
		}
	}
	return ""
}

// checkFiles returns an error if a file must not be run, or cannot be read. bash would skip an unreadable file,
// although that may be the file that makes logins mandatory.
func (s *Sourcing) checkFiles(dir string, files []string) error {
	for _, file := range append(files, dir) {
		if err := s.CheckOwner(file); err != nil {
			return err
		}
	}
	for _, file := range files {
		f, err := os.Open(file)
		if err != nil {
			return fmt.Errorf("%w; make it readable for the server's user", err)
		}
		_ = f.Close() // nothing was written
	}
	return nil
}

// CheckOwner returns ErrOtherUser if s is guarded, and another user can change a file, or a directory that leads to it.
func (s *Sourcing) CheckOwner(file string) error {
	if !s.Guarded || runtime.GOOS == "windows" {
		return nil
	}
	written, _ := filepath.Abs(file)
	resolved, _ := filepath.EvalSymlinks(written) // a missing file runs nothing
	for _, path := range []string{written, resolved} {
		for ; path != "" && path != filepath.Dir(path); path = filepath.Dir(path) {
			if info, err := os.Stat(path); err == nil && othersCanChange(info) {
				return fmt.Errorf("%w, such as %s", ErrOtherUser, path)
			}
		}
	}
	return nil
}

func othersCanChange(info fs.FileInfo) bool {
	user, group := resources.Owner(info)
	otherUser := user != 0 && user != os.Geteuid()
	otherGroup := group != 0 && group != os.Getegid()
	writable := info.Mode()&0o002 != 0 || info.Mode()&0o020 != 0 && otherGroup
	return otherUser || writable && info.Mode()&fs.ModeSticky == 0
}
