package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
)

// kazoo is the suite with the tests that kazoo's package contains.
type kazoo struct {
	w     *workspace
	tests string // their directory
}

func (*kazoo) name() string { return "kazoo " + kazooVersion }

func (s *kazoo) prepare(ctx context.Context, w *workspace) ([]string, error) {
	s.w = w
	if err := w.writeJava(); err != nil {
		return nil, err
	}
	python := filepath.Join(w.dir, "kazoo", "bin", "python")
	if _, err := os.Stat(python); err != nil {
		if _, err := output(exec.CommandContext(ctx, "python3", "-m", "venv", filepath.Join(w.dir, "kazoo"))); err != nil {
			return nil, err
		}
	}
	install := append([]string{"-m", "pip", "install", "--quiet", "--disable-pip-version-check", "kazoo==" + kazooVersion},
		kazooRequirements...)
	if _, err := output(exec.CommandContext(ctx, python, install...)); err != nil {
		return nil, err
	}
	files, err := filepath.Glob(filepath.Join(w.dir, "kazoo/lib/python3*/site-packages/kazoo/tests/test_*.py"))
	if err != nil || len(files) == 0 {
		return nil, err
	}
	s.tests = filepath.Dir(files[0])
	var groups []string
	for _, f := range files {
		groups = append(groups, filepath.Base(f))
	}
	return groups, nil
}

func (s *kazoo) command(server, group, test, dir string) command {
	args := []string{filepath.Join(s.w.dir, "kazoo/bin/python"), "-m", "pytest", "-p", "no:cacheprovider", "--timeout=300",
		"--junitxml=" + filepath.Join(dir, "report.xml"), filepath.Join(s.tests, group)}
	if test != "" {
		args = append(args, "-k", test)
	}
	return command{args, append(s.w.javaEnvironment(server), "ZOOKEEPER_VERSION="+zookeeperVersion, "ZOOKEEPER_CLASSPATH="+s.w.jars)}
}

func (*kazoo) results(group, dir string) ([]result, error) { return readJUnit(group, dir) }
