package migrate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/migration"
)

// namesFile reports whether an argument of 'diff' is meant as a file, which may be missing, or a pipe.
func namesFile(arg string) bool {
	if info, err := os.Stat(arg); err == nil && !info.IsDir() {
		return true
	}
	if strings.HasPrefix(arg, "/") || cluster.NamesServer(arg) || cluster.IsNamed(arg) {
		return false
	}
	return cluster.IsPath(arg) || isFileName(arg)
}

// isFileName reports whether an argument looks like the name of an export.
func isFileName(arg string) bool {
	isJSON := slices.Contains([]string{".json", ".jsonl", ".ndjson"}, filepath.Ext(arg))
	return isJSON && !cluster.NamesServer(arg) && !cluster.IsNamed(arg)
}

func neitherFileNorZnode(arg string) error {
	return fmt.Errorf("nothing to compare: there is no file and no znode %s", arg)
}

// compareWithFile compares two trees of which at least one is a file.
func (d *differ) compareWithFile(ctx context.Context, args []string) error {
	var pictures [2]*subtree.Picture
	var err error
	// Read the files first, so that their mistakes show without a server.
	for i, arg := range args {
		if namesFile(arg) {
			if pictures[i], err = readPicture(arg); err != nil {
				return err
			}
		}
	}
	for i, arg := range args {
		if pictures[i] == nil {
			if pictures[i], err = d.takePicture(ctx, arg); err != nil {
				return err
			}
		}
	}
	return pictures[0].Compare(pictures[1], func(pair subtree.Pair) error {
		d.nodes.Add(1)
		if migration.HidesDigests(pair) {
			d.hidden.Add(pair.Path)
		}
		if found := migration.DescribePair(pair, args[0], args[1]); found.What != "" {
			return d.print(found, false)
		}
		return nil
	})
}

func readPicture(name string) (*subtree.Picture, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // it was only read
	picture, err := subtree.ReadPictureStrictly(textfile.NewStrictReader(f))
	if err != nil { // it may quote the file
		return nil, errors.New(wording.PrintableLine(name + ": " + err.Error()))
	}
	return picture, nil
}

func (d *differ) takePicture(ctx context.Context, arg string) (*subtree.Picture, error) {
	c, err := d.find(arg)
	if err != nil {
		return nil, console.Exit(console.StatusNoServers, err)
	}
	zk, err := d.connect(ctx, c)
	if err != nil {
		return nil, err
	}
	defer remote.Close(zk)
	picture, err := subtree.TakePicture(ctx, zk, "/", d.unreadable.Add)
	if err == nil && picture.Len() == 0 && isFileName(arg) {
		err = neitherFileNorZnode(arg)
	}
	return picture, err
}
