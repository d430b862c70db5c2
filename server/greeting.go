package server

import (
	"fmt"
	"io"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
	"github.com/zabkeeper/zabkeeper/internal/system/product"
	"github.com/zabkeeper/zabkeeper/internal/system/startlog"
)

// printBannerAndQuietLog prints the server's addresses and data directory for a person at a terminal. It returns a logger that omits the
// routine messages of the start.
func (p *Plan) printBannerAndQuietLog(out io.Writer, log zerolog.Logger) zerolog.Logger {
	c := p.Config
	text := fmt.Sprintf("zabkeeper %s, server %d\n", product.Version, serverzero.Shown(c.ID, p.Table.HasZero()))
	text += fmt.Sprintf("  clients   %s\n", p.clientAddress())
	text += fmt.Sprintf("  data      %s\n", c.Data)
	if c.Admin.Address != "" && p.servesWebPage() {
		text += fmt.Sprintf("  web page  %s\n", c.Admin.Address)
	}
	_, _ = io.WriteString(out, text) // the log's queue accepts everything
	return log.Hook(new(startlog.Quiet))
}
