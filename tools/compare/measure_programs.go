package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// program is a load that imitates a real program, with ZooKeeper's Java client.
type program struct {
	// id names its method in programs/Programs.java. A suffix after a dash distinguishes several setups for one method.
	id    string
	title string
	setup *setup
}

var programs = []program{
	{"kafka", "Kafka: 3,000 of 9,000 partitions get a leader", forPrograms},
	{"clickhouse", "ClickHouse: 1,200 inserts", forPrograms},
	{"pulsar", "Pulsar: 2,000 batches of 100 reads", forPrograms},
	{"helix", "Helix: 200 views of 200 KB, six readers", forPrograms},
	{"dubbo", "Dubbo: 80 restarts, 30 consumers", forPrograms},
	{"caches", "Curator: six caches of 3,000 znodes", forPrograms},
	{"locks", "Curator: 2,000 locks in one session", forPrograms},
	{"locks-5ms", "Curator: 2,000 locks, 5 ms apart", acrossZones},
	{"scattered", "15,000 writes with ACLs", forPrograms},
	{"scattered-5ms", "15,000 writes with ACLs, 5 ms apart", acrossZones},
	{"bulk", "40,000 znodes imported and deleted", forPrograms},
	{"contended", "60 contended updates of 300 KB", forPrograms},
}

func programMeasures() (list []measure) {
	for _, p := range programs {
		list = append(list, measure{id: p.id, title: p.title, setup: p.setup, peers: zooKeepers, take: p.take})
	}
	return list
}

func programRows(idSuffix, titleSuffix string) (list []tableRow) {
	for _, p := range programs {
		list = append(list, tableRow{id: p.id + idSuffix, measure: p.id, title: p.title + titleSuffix, unit: "s", digits: 2, lowerIsBetter: true})
	}
	return list
}

// curatorRecipes is fetched from Maven Central.
const curatorRecipes = "org.apache.curator:curator-recipes:5.9.0"

// compilePrograms compiles the Java loads in the folder programs, and returns their class path.
func (l *lab) compilePrograms(ctx context.Context) (string, error) {
	fetch := exec.CommandContext(ctx, filepath.Join(l.plan.root, "systemtest", "maven_jars.sh"),
		"org.apache.zookeeper:zookeeper:"+zooKeeperVersion, curatorRecipes)
	fetch.Stderr = l.out
	jars, err := fetch.Output()
	if err != nil {
		return "", fmt.Errorf("fetch Curator: %w; run tools/compare/install_servers.sh if Java or Maven is missing", err)
	}
	source, classes := filepath.Join(l.plan.root, "tools", "compare", "programs"), filepath.Join(l.dir, "classes")
	compile := exec.CommandContext(ctx, "javac", "-cp", string(jars), "-d", classes, "Driver.java", "Programs.java")
	compile.Dir = source
	if text, err := compile.CombinedOutput(); err != nil {
		return "", fmt.Errorf("compile %s: %w\n%s", source, err, text)
	}
	return classes + ":" + source + ":" + string(jars), nil
}

// command returns the command that runs the Java client. The leader is last in its list of servers, so that a load with
// a single session always connects to a follower.
func (p program) command(ctx context.Context, l *lab, e *ensemble) (*exec.Cmd, error) {
	classPath, err := l.programClasses()
	if err != nil {
		return nil, err
	}
	leader, err := e.serverWithRole("leader")
	if err != nil {
		return nil, err
	}
	method, _, _ := strings.Cut(p.id, "-")
	// The JVM's optimizing compiler is turned off, because it would still be compiling at the end of a run, and would
	// take CPU time from the servers. The empty hosts file avoids waits for DNS.
	args := []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djdk.net.hosts.file=/dev/null", "-cp", classPath, "Driver", method}
	for _, s := range e.servers {
		if s != leader {
			args = append(args, s.Client)
		}
	}
	return exec.CommandContext(ctx, "java", append(args, leader.Client)...), nil
}

func (p program) take(ctx context.Context, l *lab, peer string, add func(values)) error {
	cmd, err := p.command(ctx, l, l.loaded[peer])
	if err != nil {
		return err
	}
	var messages strings.Builder
	cmd.Stderr = &messages
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	lines := bufio.NewReader(output)
	var v values
	// Only the third pass is reported. The first includes the preparation. The second warms up both the client and
	// ZooKeeper's code for these requests.
	for _, length := range []time.Duration{0, l.plan.duration, l.plan.duration} {
		if v, err = p.repeat(l.loaded[peer].pids(), []int{cmd.Process.Pid}, length, input, lines); err != nil {
			break
		}
	}
	if err := errors.Join(err, input.Close(), cmd.Wait()); err != nil {
		return fmt.Errorf("%w: %s", err, oneLine(messages.String()))
	}
	add(v)
	return nil
}

// repeat lets the client repeat its work for at least this long. It returns the mean elapsed time of one repetition,
// and the mean CPU time of the servers and of the client.
func (p program) repeat(servers, client []int, length time.Duration, input io.Writer, output *bufio.Reader) (values, error) {
	serversBefore, clientBefore := cpuOf(servers), cpuOf(client)
	begin, times := time.Now(), 0.0
	for ; times == 0 || time.Since(begin) < length; times++ {
		if _, err := io.WriteString(input, "\n"); err != nil {
			return nil, err
		}
		if _, err := output.ReadString('\n'); err != nil {
			return nil, err
		}
	}
	return values{
		p.id:                 time.Since(begin).Seconds() / times,
		p.id + "-cpu":        (cpuOf(servers) - serversBefore).Seconds() / times,
		p.id + "-client-cpu": (cpuOf(client) - clientBefore).Seconds() / times,
	}, nil
}
