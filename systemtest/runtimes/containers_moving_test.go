package runtimes

import (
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
}

var confluentImage = oldImage{
	name:      "confluent",
	data:      "/var/lib/zookeeper/data",
	log:       "/var/lib/zookeeper/log",
	variables: "ZOOKEEPER_CLIENT_PORT=2181",
}

// project is a compose file with the service zookeeper.
type project struct{ engine }

// startZooKeeper starts a project that lists no volumes, and creates the znode /greeting.
func startZooKeeper(t *testing.T, old oldImage) project {
	t.Helper()
	p := project{newEngine(t)}
	name := "zabkeeper-test-old-" + old.name
	p.environment = append(p.environment, "COMPOSE_PROJECT_NAME="+name, "COMPOSE_PROGRESS=quiet", "DOCKER_BUILDKIT=0")
	p.write("Dockerfile", fmt.Sprintf("FROM %s\nENV ZOO_DATA_DIR=%s ZOO_DATA_LOG_DIR=%s\nVOLUME %[2]s %[3]s\n",
		zooKeeperImage, old.data, old.log))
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
	require.Contains(p.t, p.log(), "serving clients")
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
