package shell

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// findQuotas returns the nodes with a quota in the subtree at path. The client must have no chroot.
func findQuotas(ctx context.Context, zk *client.Client, path string) (found []string, _ error) {
	all, err := zk.Subtree(ctx, quotaRoot+path)
	if errors.Is(err, client.ErrNoNode) {
		return nil, nil
	}
	for _, p := range all {
		if target, ok := quotaTarget(p); ok {
			found = append(found, target)
		}
	}
	return found, err
}

// quotaTarget returns the node whose limits are in this znode below quotaRoot, if it has any.
func quotaTarget(znode string) (path string, ok bool) {
	path, ok = strings.CutSuffix(strings.TrimPrefix(znode, quotaRoot), quotaLimits)
	return path, ok && path != ""
}

// quotasWithin returns the nodes with a quota in a subtree of the shell's session. Their paths include the chroot.
func (sh *shell) quotasWithin(ctx context.Context, path string) (found wording.Paths, _ error) {
	paths, err := sh.findQuotasOutside(ctx, sh.cluster.Chroot+path)
	if errors.Is(err, client.ErrNoAuth) {
		return found, fmt.Errorf("you may not read the quotas of %s, in %s", path, quotaRoot)
	}
	for _, p := range paths {
		found.Add(p)
	}
	return found, err
}

// findQuotasOutside is findQuotas, with a second session if the shell's has a chroot.
func (sh *shell) findQuotasOutside(ctx context.Context, path string) ([]string, error) {
	if sh.cluster.Chroot == "" {
		return findQuotas(ctx, sh.client, path)
	}
	dialing, cancel := sh.withTimeout(ctx)
	defer cancel()
	outside, err := sh.client.DialWithoutChroot(dialing) // it also has the logins of addauth
	if err != nil {
		return nil, err
	}
	defer remote.Close(outside)
	return findQuotas(ctx, outside, path)
}

// checkNotNested refuses a new quota above or below another. Servers enforce only the nearest one, so even a soft quota
// would lift the hard limit above it.
func (sh *shell) checkNotNested(ctx context.Context, path string) error {
	const rule = "quotas cannot be nested, because only the nearest one counts"
	for above := zpath.ParentOrRoot(path); above != "/"; above = zpath.ParentOrRoot(above) {
		_, exists, err := sh.client.Exists(ctx, quotaRoot+above+quotaLimits)
		if exists || errors.Is(err, client.ErrNoAuth) {
			return fmt.Errorf("%s has a quota, and %s; change that one, or first run: delquota %s", above, rule, sh.quote(above))
		}
		if err != nil {
			return err
		}
	}
	below, err := sh.quotasWithin(ctx, path)
	if below.Len() > 0 {
		return fmt.Errorf("there is a quota on %s, and %s; remove the inner ones with delquota first", &below, rule)
	}
	return err
}

// checkNoQuotaIsLeft refuses to move a subtree that has quotas, because they would stay at the old path.
func (sh *shell) checkNoQuotaIsLeft(ctx context.Context, from string) error {
	found, err := sh.quotasWithin(ctx, from)
	if found.Len() > 0 {
		return fmt.Errorf("the quota of %s would stay at the old path; nothing was moved; "+
			"note it with listquota, remove it with delquota, and set it again after the move", &found)
	}
	return err
}

// warnOfQuotasLeft warns if a subtree that was copied has quotas, because the copy has none.
func (sh *shell) warnOfQuotasLeft(ctx context.Context, from string) {
	found, err := sh.quotasWithin(ctx, from)
	if err != nil {
		printWarnings(sh.Stderr, fmt.Sprintf("cannot tell whether there are quotas in %s: %v", from, err))
	}
	if found.Len() > 0 {
		printWarnings(sh.Stderr, fmt.Sprintf("the quota of %s stays at the old path; give the new one its own with setquota", &found))
	}
}
