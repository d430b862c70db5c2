package migration

import (
	"context"
	"errors"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// recordTries limits the attempts of recordSource. Only a change of leader makes one fail.
const recordTries = 3

// recordSource notes in the cluster's list of epochs that a copy has replaced its tree, and where the
// data came from. Call it as soon as the copy has finished.
//
// A failure does not undo the copy, and is not reported: comparisons with earlier copies then answer
// "unknown" more often, and say so.
func (c *Copier) recordSource() {
	finished := zxid.Zxid(c.client.LastZxid())
	ctx, cancel := context.WithTimeout(c.ctx, takeOverTime)
	defer cancel()
	for range recordTries {
		if c.tryRecordSource(ctx, finished) == nil {
			return
		}
	}
	c.disconnect() // a refused login has made the client useless
}

func (c *Copier) tryRecordSource(ctx context.Context, replaced zxid.Zxid) error {
	if err := c.client.AddAuth(ctx, wire.SchemeOperator, nil); err != nil {
		return err
	}
	replace := new(client.Ops)
	data, stat, err := c.client.Get(ctx, lineage.Path)
	if err == nil {
		replace.CheckCzxid(lineage.Path, stat.Czxid, client.AnyVersion).Delete(lineage.Path, client.AnyVersion)
	} else if !errors.Is(err, client.ErrNoNode) {
		return err
	}
	list := lineage.Parse(data)
	list.Replaced, list.Source = replaced, c.source
	_, err = c.client.Multi(ctx, replace.Create(lineage.Path, list.Bytes(), client.CreateOptions{ACL: lineage.ACL()}))
	return err
}
