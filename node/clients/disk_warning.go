package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
)

// warnOfDiskLimit is warnOfMemory for the limit that the disks set for the tree.
func (s *Service) warnOfDiskLimit(now time.Duration) {
	s.state.RLock()
	u := usage.Usage{Part: usage.Tree, Bytes: s.state.Current().Tree.Bytes(), Max: s.state.DiskLimit().Bytes()}
	s.state.RUnlock()
	switch {
	case !u.NearLimit():
		if s.diskWarnings.IdleAt(now) && s.diskWarnings.Reset() {
			s.opt.Log.Info().Int64("bytes", u.Bytes).Int64("limit", u.Max).Msg("the tree is no longer near the limit of the disks")
		}
	case !s.diskWarnings.AllowAt(now):
	case s.state.DiskLimit().IsFilledByOthers():
		s.opt.Log.Warn().Int64("bytes", u.Bytes).Int64("limit", u.Max).
			Str("code", string(diagnosis.DiskLimitNear)).Str("next", diagnosis.FreeTheDisk).
			Msgf("other files fill the disk, so the tree takes %d%% of what the disks can carry, and growth is refused at 100%%", u.Bytes*100/u.Max)
	default:
		s.warningWithTopConsumers(u).EmbedObject(diagnosis.DiskLimitNear).
			Msgf("the tree takes %d%% of what the disks can carry, and growth is refused at 100%%", u.Bytes*100/u.Max)
	}
}
