package server

import (
	"context"

	"github.com/zabkeeper/zabkeeper/config"
)

// ignoredJoinFlags warns if a server joins with a zoo.cfg that does not describe it. Operators may pass a member's
// zoo.cfg to give the new server its login, but that file also decides the server's number and addresses.
func (p *Plan) ignoredJoinFlags() config.Problems {
	own := p.own()
	if p.Join == "" || own == nil {
		return nil
	}
	otherHost := p.Host != "" && p.Host != own.Host
	if len(p.Table.Rows) > 1 && !otherHost && len(p.Ports) == 0 {
		return nil
	}
	return config.Problems{{
		File:  p.ZooCfg,
		Value: "--join",
		What:  "the members and this server's address come from the zoo.cfg, not from the cluster, --host or --ports",
		Fix:   "copy a member's zoo.cfg, add a line server.N for the new server, and write N to its myid",
	}}
}

// inviteItself gets a token for a new server that joins with a zoo.cfg, if the cluster accepts this user as an operator. Otherwise,
// the cluster refuses the server with a message. Other servers get their token together with their number, in Plan.join.
func (p *Plan) inviteItself(ctx context.Context) {
	if p.ZooCfg == "" || p.Find == nil || !p.lacksData() {
		return
	}
	cluster, err := p.Find(p.Join)
	if err != nil {
		return
	}
	cluster, _ = p.withOwnCertificate(ctx, p.Config, cluster) // the invitation then fails
	if token, _, err := p.firstToken(ctx, cluster); err == nil {
		p.Token = token
	}
}
