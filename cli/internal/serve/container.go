package serve

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/server/launch"
)

func newContainerCommand(env *cluster.Environment) *cobra.Command {
	return &cobra.Command{
		Use:   "container [status]",
		Short: "Run a server with the settings of a ZooKeeper container",
		Long: `This is the entry point of the container image. It understands the variables and
volumes of the official ZooKeeper image (ZOO_MY_ID, ZOO_SERVERS, /data, ...), of
Bitnami's (ZOO_SERVER_ID, ZOO_SERVERS, /bitnami/zookeeper, ...) and of Confluent's
(ZOOKEEPER_SERVER_ID, ZOOKEEPER_SERVERS, /var/lib/zookeeper, ...). In a compose file
that names its volumes, you only have to change the name of the image. Without a number,
the server takes that of the server line with its name or address. If the variables are
those of several images, the volume that holds data decides.

If it starts as root in zabkeeper's image, it gives the volumes to the user of those images
and continues as that user. Elsewhere it changes no owner. 'container status' is a health
check: its exit status is 0 while the server serves clients.`,
		Example: `  zabkeeper container
  zabkeeper container status`,
		DisableFlagParsing: true, // the arguments are commands of those images
		RunE:               func(c *cobra.Command, args []string) error { return runContainer(c, strings.Join(args, " "), env) },
	}
}

// runContainer runs a command of ZooKeeper's images.
func runContainer(c *cobra.Command, command string, env *cluster.Environment) error {
	switch command {
	case "-h", "--help":
		return c.Help()
	case "", "zkServer.sh start-foreground", "start-foreground", "/opt/bitnami/scripts/zookeeper/run.sh", "/etc/confluent/docker/run":
		startup, err := launch.PrepareContainer()
		if err != nil {
			return exitFor(err)
		}
		return serve(c.Context(), startup.Flags(), startup.Origin(), env)
	case "status", "zkServer.sh status":
		target, err := launch.ContainerHealthTarget()
		if err != nil {
			return exitFor(err)
		}
		return probe(c.Context(), target, env)
	default:
		return fmt.Errorf("%q is not a command of this image; for others, set the entry point to zabkeeper", command)
	}
}
