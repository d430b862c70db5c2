package runtimes

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// oldImage imitates an image of ZooKeeper that declares its directories as volumes.
type oldImage struct {
	name      string
	data, log string
	variables string // of a typical compose file, as the items of a list
	user      string // empty for root
}

var confluentImage = oldImage{
	name:      "confluent",
	data:      "/var/lib/zookeeper/data",
	log:       "/var/lib/zookeeper/log",
	variables: "ZOOKEEPER_CLIENT_PORT=2181",
	user:      "1000",
}

func (old oldImage) tag() string { return "zabkeeper-test-old-" + old.name }

// project is a compose file with the service zookeeper.
type project struct{ engine }

// startZooKeeper starts a project that lists no volumes, and creates the znode /greeting.
func startZooKeeper(t *testing.T, old oldImage) project {
	t.Helper()
	p := project{newEngine(t)}
	name := old.tag()
	p.environment = append(p.environment, "COMPOSE_PROJECT_NAME="+name, "COMPOSE_PROGRESS=quiet", "DOCKER_BUILDKIT=0")
	p.write("Dockerfile", fmt.Sprintf("FROM %s\nENV ZOO_DATA_DIR=%s ZOO_DATA_LOG_DIR=%s\nVOLUME %[2]s %[3]s\nUSER %s\n",
		zooKeeperImage, old.data, old.log, cmp.Or(old.user, "root")))
	p.run("docker build -q -t " + name + " .")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(p.log())
		}
		p.enter("docker compose down --volumes -t 10")
	})
	p.update(name, old.variables, "")
	p.await("zabkeeper ls / --server 127.0.0.1:2181")
	p.run("zabkeeper create /greeting hello --server 127.0.0.1:2181")
	return p
}

// enter runs a command of the manual.
func (p project) enter(command string) string {
	p.t.Helper()
	return p.run(strings.NewReplacer("docker compose", composeProgram(), "SERVICE", "zookeeper").Replace(command))
}

func (p project) log() string { return p.enter("docker compose logs") }

// update edits the file, and starts the service with it.
func (p project) update(image, variables, volumes string) {
	p.t.Helper()
	p.write("compose.yaml", fmt.Sprintf(`services:
  zookeeper:
    image: %s
    pull_policy: never
    hostname: zk-0
    ports: ["2181:2181"]
    environment: [%s]
    %s
`, image, variables, volumes))
	p.enter(fromManual(p.t, movingPage, "docker compose up -d SERVICE"))
}

// awaitMoved waits until zabkeeper serves the znode of ZooKeeper.
func (p project) awaitMoved() {
	p.t.Helper()
	p.await("zabkeeper get /greeting --server 127.0.0.1:2181 | grep -x hello")
	p.await(composeProgram() + " logs | grep 'binding to port 0.0.0.0/0.0.0.0:2181'")
	require.NotContains(p.t, p.log(), "empty tree")
}

// TestContainerTakesOverAnonymousVolumes follows the manual's steps for Compose.
func TestContainerTakesOverAnonymousVolumes(t *testing.T) {
	for _, image := range []string{shellImage, "zabkeeper"} {
		t.Run(image, func(t *testing.T) {
			p := startZooKeeper(t, confluentImage)
			mounts := p.enter(fromManual(t, movingPage, "docker inspect"))
			require.Contains(t, mounts, confluentImage.data)
			require.Contains(t, mounts, confluentImage.log)
			p.update(image, confluentImage.variables, fromManual(t, movingPage, "volumes: ["))
			p.awaitMoved()
			p.enter("docker compose up -d --force-recreate")
			p.awaitMoved()
		})
	}
}

// TestContainerGoesBack follows the manual's way back, to an image that runs without root.
func TestContainerGoesBack(t *testing.T) {
	old := confluentImage
	p := startZooKeeper(t, old)
	volumes := fromManual(t, movingPage, "volumes: [")
	p.update(shellImage, old.variables, volumes)
	p.awaitMoved()
	p.run("zabkeeper create /later written --server 127.0.0.1:2181")

	owner := p.run(strings.Replace(fromManual(t, movingPage, "--entrypoint id"), "OLD_IMAGE", old.tag(), 1))
	require.Equal(t, old.user, owner)
	values := strings.NewReplacer("DATA", old.data, "LOG", old.log, "OWNER", owner,
		"REGISTRY/zabkeeper:shell", shellImage,
		" -it ", " -i ", "compose exec", "compose exec -T") // a test has no terminal
	step := func(text string) string { return values.Replace(fromManual(t, movingPage, text)) }
	p.enter(step("docker compose exec"))
	p.enter(step("docker compose stop"))
	p.write("steps", strings.Join([]string{"set -e", step("for dir in"), step("zookeeper DATA"), step("OWNER DATA")}, "\n"))
	p.enter(step("--volumes-from") + " <steps")
	p.update(old.tag(), old.variables, volumes)
	p.await("zabkeeper get /later --server 127.0.0.1:2181 | grep -x written")
	require.NotContains(t, p.log(), "serving clients", "ZooKeeper must have answered")
}

// TestContainerWithForgottenVolumes changes only the image, and then gets the data back as the manual says.
func TestContainerWithForgottenVolumes(t *testing.T) {
	p := startZooKeeper(t, confluentImage)
	volumeAt := map[string]string{}
	for line := range strings.Lines(p.enter(fromManual(t, movingPage, "docker inspect"))) {
		fields := strings.Fields(line)
		volumeAt[fields[0]] = fields[1]
	}
	p.update(shellImage, confluentImage.variables, "")
	p.await("zabkeeper ls / --server 127.0.0.1:2181")
	require.Contains(t, p.log(), "starts with an empty tree")

	data, log := volumeAt[confluentImage.data], volumeAt[confluentImage.log]
	require.Contains(t, p.enter(fromManual(t, movingPage, "docker volume ls")), data)
	p.enter(fromManual(t, movingPage, "docker compose rm"))
	external := fromManual(t, movingPage, "external: true")
	volumes := fmt.Sprintf("volumes: [data:%s, log:%s]\nvolumes: {data: %s, log: %s}",
		confluentImage.data, confluentImage.log,
		strings.Replace(external, "VOLUME", data, 1), strings.Replace(external, "VOLUME", log, 1))
	p.update(shellImage, confluentImage.variables, volumes)
	p.awaitMoved()
}

// TestContainerRefusesToStartEmpty passes on the volumes of other images, and follows the advice of the refusal.
func TestContainerRefusesToStartEmpty(t *testing.T) {
	for _, old := range []oldImage{
		{name: "debezium", data: "/zookeeper/data", log: "/zookeeper/txns"},
		{name: "wurstmeister", data: "/opt/zookeeper-3.4.13/data", log: "/opt/zookeeper-3.4.13/data"},
	} {
		t.Run(old.name, func(t *testing.T) {
			p := startZooKeeper(t, old)
			volumes := "volumes: " + fromManual(t, movingPage, "["+old.data)
			p.update(shellImage, "", volumes)
			p.await(composeProgram() + " logs | grep 'would start with an empty tree'")
			advice := regexp.MustCompile(`ZOO_\w+=[^\s;]+`).FindAllString(p.log(), -1)
			require.Len(t, advice, 2)
			for _, variable := range advice {
				fromManual(t, movingPage, variable)
			}
			p.update(shellImage, strings.Join(advice, ", "), volumes)
			p.awaitMoved()
		})
	}
}
