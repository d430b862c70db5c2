package serve

import (
	"cmp"
	"context"
	"crypto/fips140"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/config"
)

// settings combines files and flags, and refuses a data directory with ZooKeeper's data if the server would ignore it.
func settings(ctx context.Context, f Flags) (*config.Config, *config.Table, []config.Problem, error) {
	c, t, warnings, err := readSettings(ctx, f)
	if err == nil && f.TLS != "" {
		err = f.useTLS(c, t)
	}
	if err == nil {
		err = f.refuseZooKeeperData(c)
	}
	if err == nil && c.FIPSMode && !fips140.Enabled() {
		warnings = append(warnings, config.Problem{Value: "fips_mode = true", What: "the validated cryptography is not in use", Fix: "start the server with GODEBUG=fips140=on in its environment"})
	}
	return c, t, warnings, err
}

// readSettings combines files and flags. Flags override files.
func readSettings(ctx context.Context, f Flags) (*config.Config, *config.Table, []config.Problem, error) {
	if f.zoocfg != "" {
		if f.nodes != "" || f.config != "" {
			return nil, nil, nil, errors.New("--zoocfg replaces --nodes and --config, and cannot be combined with them")
		}
		c, t, warnings, err := config.LoadZooCfg(f.zoocfg, cluster.ThisHost()...)
		if err == nil {
			f.override(c)
		}
		if f.container != nil {
			warnings, err = f.container.Explain(warnings, err)
		}
		return c, t, warnings, err
	}
	c := config.Defaults()
	c.Data = ""
	if f.config != "" {
		var err error
		if c, err = config.Load(f.config); err != nil {
			return nil, nil, nil, err
		}
	}
	f.override(c)
	t, err := f.table(ctx, c)
	if err != nil {
		return nil, nil, nil, err
	}
	if own := t.Row(c.ID); own != nil && own.AdminPort != 0 && c.Admin.Address == "" {
		c.Admin.Address = fmt.Sprintf("localhost:%d", own.AdminPort)
	}
	if problems := c.Validate(t); problems != nil {
		return nil, nil, nil, problems
	}
	if f.Join != "" {
		return c, t, nil, nil // the warnings are about members that may have changed
	}
	return c, t, t.Warnings, nil
}

// table returns the node table: that of the cluster to join, that in a file, or one for a standalone server.
// It completes the settings with this server's number and data directory.
func (f Flags) table(ctx context.Context, c *config.Config) (*config.Table, error) {
	if f.Join != "" {
		return join(ctx, f, c)
	}
	if c.Nodes == "" {
		return standalone(c, f)
	}
	t, err := config.LoadTable(c.Nodes)
	if err != nil {
		return nil, err
	}
	if f.id == 0 && !c.Numbered {
		if c.ID = t.NumberOf(cluster.ThisHost()); c.ID == 0 && c.StatefulSet != "" {
			c.ID = addPod(t, c.StatefulSet, cluster.ThisHost())
		}
		if c.ID == 0 {
			return nil, fmt.Errorf("--id is missing: which server of %s is this? "+
				"There must be exactly one row with this machine's name or address, or --id", c.Nodes)
		}
	}
	c.Data = cmp.Or(c.Data, filepath.Join(config.DefaultData, strconv.Itoa(int(c.ID))))
	return t, nil
}

func (f Flags) override(c *config.Config) {
	c.ID = cmp.Or(f.id, c.ID)
	c.Nodes = cmp.Or(f.nodes, c.Nodes)
	c.Data = cmp.Or(f.data, c.Data)
	c.ClientAddress = cmp.Or(f.listen, c.ClientAddress)
	c.Admin.Address = cmp.Or(f.admin, c.Admin.Address)
	c.Log.Level = cmp.Or(f.level, c.Log.Level)
}

func standalone(c *config.Config, f Flags) (*config.Table, error) {
	if f.id > 1 {
		return nil, fmt.Errorf("--id %d needs a node table: add --nodes FILE", f.id)
	}
	if c.Data == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return nil, fmt.Errorf("--data is missing, and there is no home directory for the default: %w", err)
		}
		c.Data = filepath.Join(home, ".zabkeeper")
	}
	return config.Standalone(c.ID), nil
}

// ensureParent creates the parent of the data directory. The data directory
// itself is created, and synced, when the server opens it.
func ensureParent(dir string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return fmt.Errorf("data directory: %w; name another one with --data", err)
	}
	return nil
}
