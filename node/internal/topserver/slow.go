package topserver

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/tree"
)

// setOrRemoveThrottle starts or stops throttling the matching clients of this server.
func (s *Server) setOrRemoveThrottle(q *peerRequest) *top.Answer {
	target, _ := top.ParseTarget(q.Target) // Request.Check has validated it
	if q.Op == top.OpRelease {
		if !s.Clients.RemoveSlowdown(target.String()) {
			return &top.Answer{}
		}
		s.loggerForRequest(q).Warn().Msg("an operator released clients that were slowed")
		return &top.Answer{Count: 1}
	}
	left := time.Duration(q.ForMs) * time.Millisecond
	matches := func(c tree.Client) bool { return target.Matches(0, c) }
	if err := s.Clients.AddSlowdown(clients.Slowdown{Name: target.String(), Matches: matches, Rate: q.Rate, Left: left}); err != nil {
		return top.ErrorAnswer(err)
	}
	s.loggerForRequest(q).Warn().Float64("requests_per_second", q.Rate).Stringer("for", left).Msg("an operator slowed clients")
	a := &top.Answer{}
	for _, c := range s.Clients.Connections() {
		if id, _ := c.Session(); id != 0 && matches(c.Client()) {
			a.Count++
		}
	}
	return a
}

// loggerForRequest returns a logger that names a command's target and its operator.
func (s *Server) loggerForRequest(q *peerRequest) *zerolog.Logger {
	target, _ := top.ParseTarget(q.Target) // Request.Check has validated it
	log := s.loggerWithOperator(q).With().Str("target", wording.PrintableLine(target.String())).Logger()
	return &log
}

// loggerWithOperator returns a logger that names the operator of a command.
func (s *Server) loggerWithOperator(q *peerRequest) zerolog.Logger {
	if q.Operator.Address == "" {
		return s.Log
	}
	names := append([]string{q.Operator.Address}, firstIdentities(q.Operator.Identities)...)
	return s.Log.With().Str("operator", wording.PrintableLine(strings.Join(names, " "))).Logger()
}

func (s *Server) throttledClients() (list []top.ThrottledClient) {
	for _, d := range s.Clients.Slowdowns() {
		list = append(list, top.ThrottledClient{
			Target:  d.Name,
			Rate:    d.Rate,
			LeftMs:  max(1, d.Left.Milliseconds()),
			Servers: []uint32{uint32(s.ID)},
		})
	}
	return list
}

// adoptEvery is the initial pause between two attempts of CopyThrottlesFromPeers.
const adoptEvery = 250 * time.Millisecond

// CopyThrottlesFromPeers asks the other members which clients they throttle, and throttles the same clients here. A server calls it when
// it starts, because slowdowns are only in memory. It returns when a member has answered, when there is no other member
// to ask, or when ctx ends.
func (s *Server) CopyThrottlesFromPeers(ctx context.Context) {
	for pause := adoptEvery; ctx.Err() == nil; pause = min(pause+adoptEvery/4, top.TimeoutMax) {
		others, err := s.otherMembers(ctx, top.TimeoutMax)
		if err == nil && len(others) == 0 && s.Engine.Role().Leader != 0 {
			return
		}
		parts := slices.DeleteFunc(s.askAll(ctx, others, &peerRequest{Op: top.OpSlowed}), func(p serverReply) bool { return p.Report == nil })
		for _, p := range parts {
			for _, d := range p.Report.Slowed {
				q := &peerRequest{Op: top.OpSlow, Target: d.Target, Rate: d.Rate, ForMs: d.LeftMs}
				if q.Check() == nil && !slices.ContainsFunc(s.throttledClients(), func(have top.ThrottledClient) bool { return have.Target == d.Target }) {
					s.setOrRemoveThrottle(q)
				}
			}
		}
		if len(parts) > 0 {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}
