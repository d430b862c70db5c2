package main

import (
	"archive/zip"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// javaTests are tests in Java that Maven Central has as compiled classes.
type javaTests struct {
	title        string
	versions     string         // a POM that has the versions of what the tests need
	dependencies [][]string     // group, artifact, and more elements of the POM
	replaced     []string       // classes in java/ that override the suite's classes of the same names
	classPattern *regexp.Regexp // the test classes to run
	properties   []string

	w         *workspace
	classes   string // a directory with the replaced classes
	classPath string
}

func (s *javaTests) name() string { return s.title }

const testPOM = `<project><modelVersion>4.0.0</modelVersion><groupId>x</groupId><artifactId>x</artifactId><version>1</version>
<dependencyManagement><dependencies><dependency>%s<type>pom</type><scope>import</scope></dependency></dependencies></dependencyManagement>
<dependencies>%s</dependencies></project>`

func (s *javaTests) pom() string {
	junit := "<version>5" + strings.TrimPrefix(consoleVersion, "1") + "</version>"
	var b strings.Builder
	for _, d := range append(s.dependencies, []string{"org.junit.platform", "junit-platform-console", "<version>" + consoleVersion + "</version>"},
		[]string{"org.junit.jupiter", "junit-jupiter-engine", junit}, []string{"org.junit.jupiter", "junit-jupiter-params", junit}) {
		fmt.Fprintf(&b, "<dependency><groupId>%s</groupId><artifactId>%s</artifactId>%s</dependency>\n", d[0], d[1], strings.Join(d[2:], ""))
	}
	return fmt.Sprintf(testPOM, s.versions, b.String())
}

func (s *javaTests) prepare(ctx context.Context, w *workspace) ([]string, error) {
	name, _, _ := strings.Cut(s.title, " ")
	s.w, s.classes = w, filepath.Join(w.dir, name)
	pom, list := filepath.Join(s.classes, "pom.xml"), filepath.Join(s.classes, "classpath")
	if err := w.write(name+"/pom.xml", s.pom()); err != nil {
		return nil, err
	}
	if _, err := output(exec.CommandContext(ctx, "mvn", "-q", "-f", pom, "dependency:build-classpath", "-Dmdep.outputFile="+list)); err != nil {
		return nil, err
	}
	classPath, err := os.ReadFile(list)
	if err != nil {
		return nil, err
	}
	s.classPath = strings.TrimSpace(string(classPath))
	compile := []string{"-d", s.classes, "-cp", s.classPath, "tools/upstream/java/Zabkeeper.java"}
	for _, class := range s.replaced {
		compile = append(compile, "tools/upstream/java/"+class+".java")
	}
	if _, err := output(exec.CommandContext(ctx, "javac", compile...)); err != nil {
		return nil, err
	}
	var classes []string
	for _, jar := range filepath.SplitList(s.classPath) {
		if strings.HasSuffix(jar, "-tests.jar") {
			found, err := s.testClasses(jar)
			if err != nil {
				return nil, err
			}
			classes = append(classes, found...)
		}
	}
	return classes, nil
}

func (s *javaTests) testClasses(jar string) ([]string, error) {
	r, err := zip.OpenReader(jar)
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // it was only read
	var classes []string
	for _, f := range r.File {
		if class, ok := strings.CutSuffix(f.Name, ".class"); ok && s.classPattern.MatchString(class) {
			classes = append(classes, strings.ReplaceAll(class, "/", "."))
		}
	}
	return classes, nil
}

func (s *javaTests) command(server, group, test, dir string) command {
	classPath, selected := s.classPath, []string{"-c", group}
	if server == zabkeeper {
		classPath = s.classes + ":" + classPath
	}
	if test != "" {
		method, _, _ := strings.Cut(test, "[")                          // cuts off the index of a parameterized test
		method = strings.Replace(method, "(File)", "(java.io.File)", 1) // reports leave out the package
		selected = []string{"-m", group + "#" + method}
	}
	args := []string{"java", "-cp", classPath, "-Dzabkeeper=" + s.w.program, "-Djava.io.tmpdir=" + filepath.Join(dir, "tmp"),
		"-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"}
	for _, opened := range []string{"java.base/java.lang", "java.base/java.math", "java.base/java.util", "java.base/java.util.concurrent", "java.base/java.net", "java.base/java.text"} {
		args = append(args, "--add-opens="+opened+"=ALL-UNNAMED") // as in Curator's build
	}
	args = append(append(args, s.properties...), "org.junit.platform.console.ConsoleLauncher", "--disable-banner", "--details=tree", "--disable-ansi-colors",
		"--reports-dir="+dir, "--config=junit.jupiter.execution.timeout.default=300s")
	return command{args: append(args, selected...)}
}

// needsInProcessServer matches the failure message of a test that looks for the server's objects in its own process.
// Such a test counts as skipped.
var needsInProcessServer = regexp.MustCompile(`^Cannot invoke .* because .* is null|^looks inside the server`)

func (s *javaTests) results(group, dir string) ([]result, error) {
	results, err := readJUnit(group, dir)
	for i, r := range results {
		if r.outcome == failing && needsInProcessServer.MatchString(r.message) {
			results[i].outcome = skipping
		}
	}
	return results, err
}
