package serve

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/internal/system/product"
	"github.com/zabkeeper/zabkeeper/server/launch"
)

func newServerScriptCommand(env *cluster.Environment) *cobra.Command {
	return &cobra.Command{
		Use:    "zkServer.sh [--config DIRECTORY] start-foreground|start|stop|restart|status|version [FILE]",
		Short:  "Run a server with the command line of ZooKeeper's script",
		Hidden: true,
		Long: `This is what a link with the name zkServer.sh runs. It understands ZooKeeper's command
line, and finds the zoo.cfg as ZooKeeper does: in --config, $ZOOCFGDIR, ../conf beside the
link, or /etc/zookeeper.
In a container without such a file, it uses the variables of ZooKeeper's images.`,
		DisableFlagParsing: true,
		RunE: func(c *cobra.Command, args []string) error {
			dir := os.Getenv("ZOOCFGDIR")
			if len(args) > 1 && args[0] == "--config" {
				dir = args[1]
				args = args[2:]
			}
			if err := flagcheck.RefuseDash(append([]string{dir}, args...)...); err != nil {
				return err
			}
			err := runLink(c, dir, args, env)
			if err != nil && cluster.Address(args) == "status" { // some programs read this line instead of the exit status
				_, _ = fmt.Fprintln(env.Stdout, "Error contacting service. It is probably not running.")
			}
			return err
		},
	}
}

// runLink runs a command of zkServer.sh, either for a container's server or for the server of a ZooKeeper installation.
func runLink(c *cobra.Command, dir string, args []string, env *cluster.Environment) error {
	ctx, command := c.Context(), cluster.Address(args)
	if dir == "" && len(args) < 2 {
		container, err := launch.ScriptActsAsEntrypoint(command)
		if err != nil {
			return exitFor(err)
		}
		if container {
			return runContainer(c, command, env)
		}
	}
	script, err := launch.NewScript(ctx, command, dir, cluster.Address(args[min(1, len(args)):]), env.Stderr)
	if err != nil {
		return exitFor(err)
	}
	switch command {
	case "start-foreground":
		if err := script.CheckAutoCreateAllowed(); err != nil {
			return exitFor(err)
		}
		return serve(ctx, script.Flags(), script.Origin(), env)
	case "status":
		target, err := script.StatusTarget()
		if err != nil {
			return exitFor(err)
		}
		return probe(ctx, target, env)
	case "version":
		_, err := fmt.Fprintln(env.Stdout, "zabkeeper "+product.Version)
		return err
	case "start":
		return startScript(ctx, script, env)
	case "stop":
		return stopScript(script, env)
	case "restart":
		// Check the settings while the server still runs, so that a mistake does not leave it stopped.
		if _, err := script.Plan(); err != nil {
			return exitFor(err)
		}
		if err := stopScript(script, env); err != nil {
			return err
		}
		return startScript(ctx, script, env)
	}
	return fmt.Errorf("unknown command %q; use start-foreground, start, stop, restart, status or version", command)
}

// These words precede the results of the commands 'start' and 'stop' on standard output. They are the same as
// ZooKeeper's, because scripts wait for them.
const (
	starting = "Starting zookeeper ... "
	stopping = "Stopping zookeeper ... "
)

func startScript(ctx context.Context, script *launch.Script, env *cluster.Environment) error {
	output, err := script.Start(ctx)
	if running, ok := errors.AsType[*launch.RunningError](err); ok {
		_, _ = fmt.Fprintf(env.Stdout, starting+"already running as process %d.\n", running.PID)
		return console.Exit(console.StatusFailed, nil)
	}
	if errors.Is(err, launch.ErrEnded) {
		_, _ = fmt.Fprintln(env.Stdout, starting+"FAILED TO START")
	}
	if err != nil {
		return exitFor(err)
	}
	_, _ = fmt.Fprintf(env.Stderr, "the log is in %s\n", output)
	_, err = fmt.Fprintln(env.Stdout, starting+"STARTED")
	return err
}

func stopScript(script *launch.Script, env *cluster.Environment) error {
	file, found, err := script.Stop()
	switch {
	case err != nil:
		return exitFor(err)
	case found:
		_, err = fmt.Fprintln(env.Stdout, stopping+"STOPPED")
	default:
		_, err = fmt.Fprintf(env.Stdout, stopping+"no zookeeper to stop (%s names none)\n", file)
	}
	return err
}

// probe prints the mode of a server on this machine.
func probe(ctx context.Context, target launch.HealthTarget, env *cluster.Environment) error {
	if target.Unusable != nil {
		_, _ = fmt.Fprintln(env.Stderr, "warning:", target.Unusable)
	}
	own := cluster.Cluster{Servers: []string{target.Address}, Dialer: target.Dialer}
	err := own.Probe(ctx, env.Stdout)
	switch {
	case err == nil || target.Dialer == nil:
	case target.AsClient:
		_, _ = fmt.Fprintln(env.Stderr, "if the server requires a certificate, name one in CLIENT_JVMFLAGS")
	case own.SendsTLSAlert(ctx):
		if target.ClientDialer != nil {
			return probe(ctx, launch.HealthTarget{Address: target.Address, Dialer: target.ClientDialer}, env)
		}
		_, err = fmt.Fprintln(env.Stdout, "running; it does not accept its own certificate from a client, so it cannot say more")
	}
	return err
}
