package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/wire"
)

// rollCallTimeout is how long a leader waits for its voters to store a test record before it answers the four-letter
// word 'roll'.
const rollCallTimeout = 2 * time.Second

const (
	// linkTestsTimeout is how much longer the command waits while the voters test their connections to each other. If
	// packets are dropped, the voters give up after about eight seconds.
	linkTestsTimeout   = 20 * time.Second
	linkTestsPollEvery = 250 * time.Millisecond
)

// StopCheck asks a cluster's leader whether writes would go on without one server. It is for one call of Ask.
type StopCheck struct {
	Servers []diagnosis.Server // all servers, with their replies
	Asker   Asker
	ForGood bool // the server need not start again
	// DialWithLogin opens a session at a server. It is nil if the user has no login.
	DialWithLogin func(ctx context.Context, address string) (*client.Client, error)
	// Progress receives a line for each warning, and one before a long wait.
	Progress io.Writer

	server   string          // a number or an address
	rollCall *diagnosis.Self // the leader's reply to the word 'roll'
	warnings []StopWarning
}

// StopWarning is a risk that the leader's verdict does not cover.
type StopWarning struct {
	Code diagnosis.Code `json:"code"` // the code of a finding, or one of those below
	Text string         `json:"text"`
}

// The codes of the warnings that are no findings.
const (
	disksUntested  diagnosis.Code = "disks_untested"
	mistakeInFiles diagnosis.Code = "mistake_in_files"
	filesUnread    diagnosis.Code = "files_unread"
)

// StopAnswer is the leader's verdict, unless MayNotReturn has turned its yes into a no.
type StopAnswer struct {
	*wire.StopVerdict
	Warnings []StopWarning `json:"warnings"`
	// MayNotReturn is set if the cluster could do without the server, but the server may not start again.
	MayNotReturn bool `json:"-"`
}

// ErrUnknownServer is returned for a number or an address that no server of the cluster has.
var ErrUnknownServer = errors.New("this cluster has no server")

func (check *StopCheck) warn(code diagnosis.Code, text string) {
	text = wording.PrintableLine(text)
	check.warnings = append(check.warnings, StopWarning{Code: code, Text: text})
	_, _ = fmt.Fprintln(check.Progress, "Warning:", text)
}

// Ask returns the answer for a server, given its number or address.
func (check *StopCheck) Ask(ctx context.Context, server string) (*StopAnswer, error) {
	check.server = server
	verdict, err := check.askLeader(ctx)
	if err != nil {
		return nil, err
	}
	check.vetoLastToServe(verdict)
	answer := &StopAnswer{StopVerdict: verdict}
	number := serverzero.Shown(verdict.Number, diagnosis.HasZero(check.Servers))
	for _, risk := range check.restartRisks(ctx, verdict.Number) {
		check.warn(risk.Code, fmt.Sprintf("server %d %s", number, risk.Text))
		if verdict.MayStop && !check.ForGood && risk.Code != diagnosis.TLSFailed { // that one only says that it cannot be asked
			answer.MayNotReturn = true
			verdict.MayStop = false
			verdict.Why = "it may not come back; correct its files and reload them, or add --for-good if it need not return"
		}
	}
	answer.Warnings = append([]StopWarning{}, check.warnings...)
	return answer, nil
}

// restartRisks returns what may keep a server from rejoining. Each text continues the words "server N".
func (check *StopCheck) restartRisks(ctx context.Context, number uint32) (risks []StopWarning) {
	const correctFirst = "may not come back after a restart, so correct its files first; "
	hasMistake := slices.ContainsFunc(check.Servers, func(s diagnosis.Server) bool {
		return s.ID == number && s.Reload() != nil && s.Reload().Mistake
	})
	if hasMistake {
		risks = append(risks, StopWarning{diagnosis.ReloadFailed, correctFirst + "its last reload has found a mistake, which its log names"})
	} else if !check.ForGood && check.filesHaveMistake(ctx, number) {
		risks = append(risks, StopWarning{mistakeInFiles, correctFirst + "they have a mistake, which its log and 'zabkeeper config check' name"})
	}
	for _, f := range diagnosis.Diagnose(check.Servers).Findings {
		if f.Server != number {
			continue
		}
		if f.Code == diagnosis.RenewalRejected {
			risks = append(risks, StopWarning{f.Code, correctFirst + f.Evidence})
		}
		// If the client port uses the same certificate file, a bad renewal breaks this command's TLS connection, so the
		// server cannot report that it has rejected the renewal.
		if f.Code == diagnosis.TLSFailed {
			const checkFirst = "cannot be asked about its certificate, so run 'zabkeeper config check' there before a restart; "
			risks = append(risks, StopWarning{f.Code, checkFirst + f.Evidence})
		}
	}
	return risks
}

// filesHaveMistake makes a server read its files. A server that is down is not asked, because stopping it changes nothing.
func (check *StopCheck) filesHaveMistake(ctx context.Context, number uint32) bool {
	i := slices.IndexFunc(check.Servers, func(s diagnosis.Server) bool { return s.Self != nil && !s.Foreign && s.Self.Number == number })
	if i < 0 {
		return false
	}
	reply := check.rollCall
	var err error
	if reply.Number != number { // a second roll call would make the leader start new tests
		reply, err = check.callRoll(ctx, &check.Servers[i])
	}
	if err != nil || reply.Files == diagnosis.FilesUnread {
		check.warn(filesUnread, fmt.Sprintf("server %d has not said whether its files are correct, so run 'zabkeeper config check' there",
			serverzero.Shown(number, diagnosis.HasZero(check.Servers))))
		return false
	}
	return reply.Files == diagnosis.FilesMistake
}

func (check *StopCheck) askLeader(ctx context.Context) (*wire.StopVerdict, error) {
	leader := diagnosis.Leader(check.Servers)
	if leader == nil {
		return nil, check.cannotTell(check.whyNoLeader())
	}
	self, err := check.askForMargin(ctx, leader)
	if err != nil {
		return nil, check.cannotTell(err)
	}
	if verdict := self.Margin.Of(check.number(ctx, self.Cluster)); verdict != nil {
		return check.awaitLinkTests(ctx, leader, verdict)
	}
	return nil, fmt.Errorf("%w %s; 'zabkeeper node list' shows its servers", ErrUnknownServer, check.server)
}

// awaitLinkTests returns the leader's final verdict. A verdict on stopping the leader itself may be a pending yes,
// because the voters are still testing their connections to each other. awaitLinkTests then polls until they are done.
// It polls with the four-letter word 'self', because the word 'roll' would start new tests.
func (check *StopCheck) awaitLinkTests(ctx context.Context, leader *diagnosis.Server, verdict *wire.StopVerdict) (*wire.StopVerdict, error) {
	if !verdict.MayStop || !verdict.Pending {
		return verdict, nil
	}
	_, _ = fmt.Fprintln(check.Progress, "Waiting for the other voters, which are still trying to connect to each other.")
	ctx, cancel := context.WithTimeout(ctx, linkTestsTimeout)
	defer cancel()
	for verdict.MayStop && verdict.Pending && wait.For(linkTestsPollEvery, ctx.Done()) {
		self, err := check.Asker.Self(context.WithoutCancel(ctx), leader.Address)
		if err != nil {
			return nil, check.cannotTell(err)
		}
		if self.Number != leader.Self.Number { // another server behind the same address
			continue
		}
		if verdict = self.Margin.Of(self.Number); verdict == nil {
			return nil, check.cannotTell(fmt.Errorf("%s no longer leads; ask again", leader.Address))
		}
	}
	return verdict, nil
}

func (check *StopCheck) cannotTell(why error) error {
	return fmt.Errorf("cannot tell whether server %s may stop: %w", check.server, why)
}

// whyNoLeader explains why no leader was found. It includes any TLS failure, because a script that waits for a yes
// would otherwise wait forever without a hint.
func (check *StopCheck) whyNoLeader() error {
	err := Outage(check.Servers)
	for i := range check.Servers {
		s := &check.Servers[i]
		if s.Failure != nil && s.Failure.Code == diagnosis.TLSFailed {
			return fmt.Errorf("%w; %s: %s", err, s.Address, wording.PrintableLine(s.Failure.Evidence))
		}
	}
	return err
}

// askForMargin returns the leader's status with its Margin, which says for each server whether the cluster can tolerate
// its loss.
func (check *StopCheck) askForMargin(ctx context.Context, leader *diagnosis.Server) (*wire.ServerStatus, error) {
	if leader.IsZooKeeper() {
		return nil, fmt.Errorf("the leader %s is a ZooKeeper; check in 'zabkeeper status' that all other servers follow it", leader.Address)
	}
	before := leader.Self
	if before == nil {
		return nil, fmt.Errorf("the leader %s does not answer", leader.Address)
	}
	noLongerLeads := fmt.Errorf("%s no longer leads; ask again", leader.Address)
	if before.Margin == nil {
		return nil, noLongerLeads
	}
	written := check.writeWithLogin(ctx, leader)
	self, err := check.callRoll(ctx, leader)
	if err != nil {
		return nil, err
	}
	if self.Margin == nil {
		return nil, noLongerLeads
	}
	check.rollCall = self
	if self.Untested && !written {
		check.warn(disksUntested, "no write has tested the servers' disks; log in with --auth, or run this on the leader's machine")
	}
	return &self.ServerStatus, nil
}

// rollAttemptsMax limits the attempts of callRoll. It is enough to reach the leader through a load balancer that
// chooses one of seven servers at random.
const rollAttemptsMax = 100

// callRoll sends the four-letter word 'roll', which makes a server read its files, and a leader test its voters' disks. A load
// balancer may pass the word to another server, so callRoll repeats it until the right one replies, at most rollAttemptsMax times.
func (check *StopCheck) callRoll(ctx context.Context, server *diagnosis.Server) (*diagnosis.Self, error) {
	patient := check.Asker
	patient.Timeout += rollCallTimeout
	for range rollAttemptsMax {
		text, err := patient.Word(ctx, server.Address, "roll")
		if err != nil {
			return nil, err
		}
		var self diagnosis.Self
		if json.Unmarshal([]byte(text), &self) != nil {
			break
		}
		if self.Number == server.Self.Number {
			return &self, nil
		}
	}
	return new(diagnosis.Self), nil
}

// writeWithLogin makes the test write from this command if the leader requires a login, because the four-letter word
// 'roll' cannot log in. It returns false if no login is required, if the user has given none, or if the write fails.
func (check *StopCheck) writeWithLogin(ctx context.Context, leader *diagnosis.Server) bool {
	if len(leader.Self.Clients.Logins) == 0 || check.DialWithLogin == nil {
		return false
	}
	if err := check.writeRecord(ctx, leader.Address); err != nil {
		check.warn(disksUntested, "the test write has failed: "+wording.Explain(err))
		return false
	}
	return true
}

// writeRecord makes the leader write a record to its log, in a session with the user's login.
func (check *StopCheck) writeRecord(ctx context.Context, leader string) error {
	ctx, cancel := context.WithTimeout(ctx, check.Asker.Timeout+rollCallTimeout)
	defer cancel()
	c, err := check.DialWithLogin(ctx, leader)
	if err != nil {
		return err
	}
	defer Close(c)
	// A server with local sessions does not log the opening of a session, but it does log a multi with a check.
	_, err = c.Multi(ctx, new(client.Ops).Check("/zookeeper/config", client.AnyVersion))
	return err
}

// number returns the number of the server that --may-stop names. It returns 0 if the server was named by an address
// that does not belong to the cluster with the given ID.
func (check *StopCheck) number(ctx context.Context, id string) uint32 {
	if n, err := strconv.ParseUint(check.server, 10, 32); err == nil {
		return cmp.Or(uint32(n), wire.NumberOfZero)
	}
	if self, err := check.Asker.Self(ctx, check.server); err == nil && self.Cluster != "" {
		if self.Cluster != id {
			return 0
		}
		return self.Number
	}
	if i := slices.IndexFunc(check.Servers, func(s diagnosis.Server) bool { return SameAddress(ctx, s.Address, check.server) }); i >= 0 {
		return check.Servers[i].ID
	}
	return 0
}
