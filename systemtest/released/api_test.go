package released_test

import (
	"context"
	"io"
	"iter"
	"net"
	"net/http"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/serve"
	"github.com/zabkeeper/zabkeeper/cli/serve/page"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Programs that use the packages for Go programs must compile with every later version. So each
// exported name of a released version is used here with its type.

// Package client.
var _ = func() {
	_ = []any{
		client.AnyConfig, client.AnyVersion, client.DefaultPort, client.DefaultSessionTimeout,
		client.DeleteLimitDefault, client.DeleteLimitMax, client.ErrAuthFailed, client.ErrAuthRequired,
		client.ErrBadArguments, client.ErrBadVersion, client.ErrConnectionLoss, client.ErrDoneReplyTooLarge,
		client.ErrInvalidACL, client.ErrLimitExceeded, client.ErrMarshalling, client.ErrNewConfigNoQuorum,
		client.ErrNoAuth, client.ErrNoChildrenForEphemerals, client.ErrNoNode, client.ErrNoWatcher,
		client.ErrNodeExists, client.ErrNodeReplaced, client.ErrNotEmpty, client.ErrNotReadOnly,
		client.ErrOperationTimeout, client.ErrQuotaExceeded, client.ErrReconfigDisabled, client.ErrReconfigInProgress,
		client.ErrReplyTooLarge, client.ErrSessionExpired, client.ErrThrottledOp, client.ErrUnimplemented,
		client.EventChildrenChanged, client.EventCreated, client.EventDataChanged, client.EventDeleted,
		client.EventEnded, client.EventRemoved, client.EventResync, client.ExtCheckCzxid, client.ExtCheckNotExists,
		client.ExtCreateParents, client.ExtDeleteRecursive, client.ExtLinearizable, client.ExtListPage,
		client.ExtReplyLimit, client.ModeContainer, client.ModeEphemeral, client.ModeEphemeralSequential,
		client.ModePersistent, client.ModePersistentSequential, client.ModeSequentialTTL, client.ModeTTL,
		client.PermAdmin, client.PermAll, client.PermCreate, client.PermDelete, client.PermRead, client.PermWrite,
		client.Persistent, client.Recursive, client.StateAuthFailed, client.StateClosed, client.StateConnected,
		client.StateConnectedReadOnly, client.StateConnecting, client.StateExpired, client.WatcherAny,
		client.WatcherChildren, client.WatcherData, client.WatcherPersistent, client.WatcherRecursive,
		client.ErrMirrorBehind, client.ExtMirror,
	}
	var _ func() []client.ACL = client.CreatorACL
	var _ func(err error) string = client.Describe
	var _ func(ctx context.Context, o client.Options) (*client.Client, error) = client.Dial
	var _ func(ctx context.Context, addr string, word string) (string, error) = client.FourLetterWord
	var _ func() []client.ACL = client.OpenACL
	var _ func(ctx context.Context, addr string, command string) (string, error) = client.Operate
	var _ func(s string) (servers []string, chroot string, err error) = client.ParseConnectString
	var _ func() []client.ACL = client.ReadACL
	var _ error = client.ErrClosed
	var _ error = client.ErrOptions
	var _ error = client.ErrProtocol
	var _ error = client.ErrTooLarge
	var _ error = client.ErrUnsupported
	var _ func(ctx context.Context, dial client.Dialer, addr string, word string) (string, error) = client.Ask
	var _ func(answer string, prefix string) string = client.Line
	var _ func(text string) ([]client.ACL, error) = client.ParseACL
	var _ func(ctx context.Context, dial client.Dialer, addr string) (*wire.ServerStatus, error) = client.Status
	var _ func(ctx context.Context, network string, address string) (net.Conn, error) = client.DefaultDialer
	var _ error = client.ErrNotSent
	var _ error = client.ErrNotServing
	var _ error = client.ErrNotZabkeeper
}

var _ = func(x *client.ACL) {
	var _ *wire.ID = &x.ID
	var _ *wire.Perms = &x.Perms
	var _ func() string = x.String
}

var _ = func(x *client.Child) {
	var _ *bool = &x.HasStat
	var _ *string = &x.Name
	var _ *client.Stat = &x.Stat
}

var _ = func(x *client.Client) {
	var _ func(ctx context.Context, path string) ([]string, client.Stat, error) = x.ListAll
	var _ func(ctx context.Context, scheme string, auth []byte) error = x.AddAuth
	var _ func(ctx context.Context, path string, mode client.WatchMode) (*client.Watch, error) = x.AddWatch
	var _ func(ctx context.Context, path string, o client.PageOptions) iter.Seq2[client.Child, error] = x.AllChildren
	var _ func(ctx context.Context, path string) ([]string, error) = x.Children
	var _ func(ctx context.Context, path string) ([]string, client.Stat, error) = x.Children2
	var _ func(ctx context.Context, path string) ([]string, client.Stat, <-chan client.Event, error) = x.ChildrenW
	var _ func(ctx context.Context) error = x.Close
	var _ func(ctx context.Context, path string, data []byte, o client.CreateOptions) (string, error) = x.Create
	var _ func(ctx context.Context, path string, data []byte, o client.CreateOptions) (string, client.Stat, error) = x.Create2
	var _ func(ctx context.Context, path string, version int32) error = x.Delete
	var _ func(ctx context.Context, path string, batch int) (client.Deleted, error) = x.DeleteAll
	var _ func(ctx context.Context, path string, version int32, limit int) (int, error) = x.DeleteRecursive
	var _ func() <-chan struct{} = x.Done
	var _ func(ctx context.Context, path string) (client.Stat, bool, error) = x.Exists
	var _ func(ctx context.Context, path string) (client.Stat, bool, <-chan client.Event, error) = x.ExistsW
	var _ func(ctx context.Context) (client.Extensions, error) = x.Extensions
	var _ func(ctx context.Context, path string) ([]byte, client.Stat, error) = x.Get
	var _ func(ctx context.Context, path string) ([]client.ACL, client.Stat, error) = x.GetACL
	var _ func(ctx context.Context, path string) (int, error) = x.GetAllChildrenNumber
	var _ func(ctx context.Context) ([]byte, client.Stat, error) = x.GetConfig
	var _ func(ctx context.Context, prefix string) ([]string, error) = x.GetEphemerals
	var _ func(ctx context.Context, path string) ([]byte, client.Stat, <-chan client.Event, error) = x.GetW
	var _ func() int64 = x.LastZxid
	var _ func() client.Linearizable = x.Linearizable
	var _ func(ctx context.Context, path string, o client.PageOptions) (client.Page, error) = x.ListPage
	var _ func(ctx context.Context, o *client.Ops) ([]client.Result, error) = x.Multi
	var _ func(ctx context.Context, o *client.Reads) ([]client.Result, error) = x.MultiRead
	var _ func(ctx context.Context, r client.Reconfig) (string, client.Stat, error) = x.Reconfig
	var _ func(ctx context.Context, path string, t client.WatcherType) error = x.RemoveWatches
	var _ func() string = x.Server
	var _ func() int64 = x.SessionID
	var _ func() time.Duration = x.SessionTimeout
	var _ func(ctx context.Context, path string, data []byte, version int32) (client.Stat, error) = x.Set
	var _ func(ctx context.Context, path string, acl []client.ACL, version int32) (client.Stat, error) = x.SetACL
	var _ func() client.State = x.State
	var _ func(ctx context.Context, path string) ([]string, error) = x.Subtree
	var _ func(ctx context.Context, path string) error = x.Sync
	var _ func(ctx context.Context) ([]client.ID, error) = x.WhoAmI
	var _ func(ctx context.Context) ([]byte, client.Stat, <-chan client.Event, error) = x.GetConfigW
	var _ func(ctx context.Context, step *wire.MirrorRequest) (wire.MirrorResponse, error) = x.Mirror
}

var _ = func(x *client.CreateMode) {
	var _ func() bool = x.Ephemeral
	var _ func() bool = x.Sequential
	var _ func() bool = x.TTL
	var _ func() bool = x.Valid
}

var _ = func(x *client.CreateOptions) {
	var _ *[]client.ACL = &x.ACL
	var _ *client.CreateMode = &x.Mode
	var _ *bool = &x.Parents
	var _ *time.Duration = &x.TTL
}

var _ = func(x *client.Deleted) {
	var _ *bool = &x.Atomic
	var _ *int = &x.Nodes
}

var _ = func(x *client.Dialer) {
	_ = x
}

var _ = func(x *client.Event) {
	var _ *error = &x.Err
	var _ *string = &x.Path
	var _ *client.EventType = &x.Type
	var _ *int64 = &x.Zxid
}

var _ = func(x *client.EventType) {
	_ = x
}

var _ = func(x *client.Extensions) {
	var _ func(want wire.Extensions) bool = x.Has
	var _ func() []string = x.Names
}

var _ = func(x *client.ID) {
	var _ *string = &x.ID
	var _ *string = &x.Scheme
}

var _ = func(x *client.Linearizable) {
	var _ func(ctx context.Context, path string) ([]string, client.Stat, error) = x.Children
	var _ func(ctx context.Context, path string) (client.Stat, bool, error) = x.Exists
	var _ func(ctx context.Context, path string) ([]byte, client.Stat, error) = x.Get
	var _ func(ctx context.Context, path string, o client.PageOptions) (client.Page, error) = x.ListPage
	var _ func(ctx context.Context, o *client.Reads) ([]client.Result, error) = x.MultiRead
}

var _ = func(x *client.OpError) {
	var _ *error = &x.Err
	var _ *string = &x.Op
	var _ *string = &x.Path
	var _ func() string = x.Error
	var _ func() error = x.Unwrap
}

var _ = func(x *client.Ops) {
	var _ func(path string, version int32) *client.Ops = x.Check
	var _ func(path string, czxid int64, version int32) *client.Ops = x.CheckCzxid
	var _ func(path string) *client.Ops = x.CheckNotExists
	var _ func(path string, data []byte, options client.CreateOptions) *client.Ops = x.Create
	var _ func(path string, version int32) *client.Ops = x.Delete
	var _ func(path string, version int32, limit int) *client.Ops = x.DeleteRecursive
	var _ func() int = x.Len
	var _ func(path string, data []byte, version int32) *client.Ops = x.Set
}

var _ = func(x *client.Options) {
	var _ *bool = &x.Operator
	var _ *string = &x.Chroot
	var _ *func(ctx context.Context, network string, address string) (net.Conn, error) = &x.Dialer
	var _ *int = &x.FrameBytesMax
	var _ *func(client.StateChange) = &x.OnState
	var _ *bool = &x.ReadOnly
	var _ *int = &x.ReplyBytesMax
	var _ **client.SASL = &x.SASL
	var _ *[]string = &x.Servers
	var _ *time.Duration = &x.SessionTimeout
	var _ *int = &x.WatchEventsMax
	var _ *client.Dialer = &x.Dialer
}

var _ = func(x *client.Page) {
	var _ *[]client.Child = &x.Children
	var _ *bool = &x.More
	var _ *client.Stat = &x.Stat
}

var _ = func(x *client.PageOptions) {
	var _ *string = &x.After
	var _ *int = &x.Limit
	var _ *string = &x.Prefix
	var _ *bool = &x.Stats
}

var _ = func(x *client.Perms) {
	var _ func() string = x.String
}

var _ = func(x *client.Reads) {
	var _ func(path string) *client.Reads = x.Children
	var _ func(path string) *client.Reads = x.Get
}

var _ = func(x *client.Reconfig) {
	var _ *int64 = &x.IfConfig
	var _ *[]string = &x.Joining
	var _ *[]string = &x.Leaving
	var _ *[]string = &x.Members
}

var _ = func(x *client.Result) {
	var _ *[]string = &x.Children
	var _ *int = &x.Count
	var _ *[]byte = &x.Data
	var _ *error = &x.Err
	var _ *string = &x.Path
	var _ *client.Stat = &x.Stat
}

var _ = func(x *client.SASL) {
	var _ *string = &x.Password
	var _ *string = &x.User
}

var _ = func(x *client.Stat) {
	var _ *int32 = &x.Aversion
	var _ *int64 = &x.Ctime
	var _ *int32 = &x.Cversion
	var _ *int64 = &x.Czxid
	var _ *int32 = &x.DataLength
	var _ *int64 = &x.EphemeralOwner
	var _ *int64 = &x.Mtime
	var _ *int64 = &x.Mzxid
	var _ *int32 = &x.NumChildren
	var _ *int64 = &x.Pzxid
	var _ *int32 = &x.Version
	var _ func(dst []byte) []byte = x.Append
	var _ func(r *wire.Reader) = x.Decode
}

var _ = func(x *client.State) {
	var _ func() string = x.String
}

var _ = func(x *client.StateChange) {
	var _ *error = &x.Err
	var _ *string = &x.Server
	var _ *client.State = &x.State
}

var _ = func(x *client.Watch) {
	var _ func(ctx context.Context) error = x.Close
	var _ func() <-chan client.Event = x.Events
}

var _ = func(x *client.WatchMode) {
	_ = x
}

var _ = func(x *client.WatcherType) {
	var _ func() bool = x.Valid
}

// Package client/clienttest.
var _ = func() {
	_ = []any{
		clienttest.Answer, clienttest.DropAfter, clienttest.DropBefore, clienttest.Ignore,
	}
	var _ func() *clienttest.Server = clienttest.New
}

var _ = func(x *clienttest.Action) {
	_ = x
}

var _ = func(x *clienttest.Request) {
	var _ *[]byte = &x.Body
	var _ *wire.OpCode = &x.Op
	var _ *string = &x.Path
}

var _ = func(x *clienttest.Server) {
	var _ func() = x.Close
	var _ func(path string) (string, bool) = x.Data
	var _ func(f func(clienttest.Request) clienttest.Action) = x.Decide
	var _ func(_ context.Context, _ string, _ string) (net.Conn, error) = x.Dial
	var _ func() = x.Drop
	var _ func() = x.Expire
	var _ func(ms int32) = x.GrantTimeout
	var _ func() (addr string, stop func(), err error) = x.Listen
	var _ func(on bool) = x.Refuse
	var _ func() int = x.Sessions
	var _ func(passwords map[string]string) = x.Users
	var _ func(word string, answer string) = x.Word
	var _ func(list []byte) = x.ForgeExtensions
	var _ func(id tree.WatcherID, ev *tree.Event) = x.WatchEvent
}

// Package client/recipes.
var _ = func() {
	var _ func(ctx context.Context, c *client.Client, path string, apply func(value int, err error)) error = recipes.Follow[int]
	_ = []any{
		recipes.DefaultPriority, recipes.TextBytesMax,
	}
	var _ func(room string, self string, dial func(context.Context) (*client.Client, error), events recipes.RoomEvents) (*recipes.Room, error) = recipes.JoinRoom
	var _ func(c *client.Client, path string) *recipes.Barrier = recipes.NewBarrier
	var _ func(c *client.Client, path string) *recipes.Counter = recipes.NewCounter
	var _ func(c *client.Client, path string, count int, o recipes.LockOptions) *recipes.DoubleBarrier = recipes.NewDoubleBarrier
	var _ func(c *client.Client, path string, o recipes.LockOptions) *recipes.Election = recipes.NewElection
	var _ func(c *client.Client, path string, identifier string) *recipes.Group = recipes.NewGroup
	var _ func(c *client.Client, path string, o recipes.LockOptions) *recipes.Lock = recipes.NewLock
	var _ func(c *client.Client, path string) *recipes.Queue = recipes.NewQueue
	var _ func(c *client.Client, path string, o recipes.LockOptions) *recipes.RWLock = recipes.NewRWLock
	var _ func(c *client.Client, path string, leases int, o recipes.LockOptions) *recipes.Semaphore = recipes.NewSemaphore
	var _ error = recipes.ErrLeases
	var _ error = recipes.ErrLost
	var _ error = recipes.ErrNotANumber
	var _ error = recipes.ErrPriority
	var _ error = recipes.ErrRoomName
	var _ error = recipes.ErrSilence
	var _ error = recipes.ErrTaken
	var _ error = recipes.ErrTextLength
	_ = recipes.Follow[int]
	var _ error = recipes.ErrValue
}

var _ = func(x *recipes.Barrier) {
	var _ func(ctx context.Context) error = x.Lift
	var _ func(ctx context.Context) error = x.Raise
	var _ func(ctx context.Context) error = x.Wait
}

var _ = func(x *recipes.Counter) {
	var _ func(ctx context.Context, delta int64) (int64, error) = x.Add
	var _ func(ctx context.Context) (int64, error) = x.Value
}

var _ = func(x *recipes.DoubleBarrier) {
	var _ func(ctx context.Context) error = x.Enter
	var _ func(ctx context.Context) error = x.Leave
}

var _ = func(x *recipes.Election) {
	var _ func(ctx context.Context) ([]string, error) = x.Contenders
	var _ func(ctx context.Context, lead func(ctx context.Context, token int64) error) error = x.Run
}

var _ = func(x *recipes.Group) {
	var _ func() string = x.ID
	var _ func(ctx context.Context) error = x.Join
	var _ func(ctx context.Context) error = x.Leave
	var _ func(ctx context.Context) ([]recipes.Member, <-chan client.Event, error) = x.Members
}

var _ = func(x *recipes.Held) {
	var _ func() error = x.Err
	var _ func() <-chan struct{} = x.Lost
	var _ func() string = x.Path
	var _ func(ctx context.Context) error = x.Release
	var _ func() int64 = x.Token
	var _ func(ctx context.Context) (held context.Context, end context.CancelFunc) = x.Context
}

var _ = func(x *recipes.Lock) {
	var _ func(ctx context.Context) (*recipes.Held, error) = x.Acquire
	var _ func(ctx context.Context) ([]string, error) = x.Contenders
	var _ func(ctx context.Context) (*recipes.Held, error) = x.TryAcquire
	var _ func(ctx context.Context, work func(ctx context.Context, token int64) error) error = x.Do
}

var _ = func(x *recipes.LockOptions) {
	var _ *string = &x.Identifier
	var _ *func(ahead int) = &x.Waiting
}

var _ = func(x *recipes.Member) {
	var _ *string = &x.ID
	var _ *string = &x.Identifier
}

var _ = func(x *recipes.Message) {
	var _ *time.Time = &x.At
	var _ *string = &x.From
	var _ *int64 = &x.Number
	var _ *string = &x.Text
}

var _ = func(x *recipes.Queue) {
	var _ func(ctx context.Context) (int, error) = x.Len
	var _ func(ctx context.Context, data []byte, priority int) error = x.Put
	var _ func(ctx context.Context) ([]byte, error) = x.Take
}

var _ = func(x *recipes.RWLock) {
	var _ func() *recipes.Lock = x.Read
	var _ func() *recipes.Lock = x.Write
}

var _ = func(x *recipes.Room) {
	var _ func() = x.Leave
	var _ func(ctx context.Context, text string) (number int64, err error) = x.Send
}

var _ = func(x *recipes.RoomEvents) {
	var _ *func(recipes.Message) = &x.Message
	var _ *func(text string) = &x.Notice
	var _ *func(names []string) = &x.Present
}

var _ = func(x *recipes.Semaphore) {
	var _ func(ctx context.Context) (*recipes.Held, error) = x.Acquire
	var _ func(ctx context.Context) ([]string, error) = x.Holders
	var _ func(ctx context.Context) (*recipes.Held, error) = x.TryAcquire
}

// Package client/subtree.
var _ = func() {
	var _ func(ctx context.Context, k *client.Client, changes []*subtree.Change) (int, error) = subtree.Apply
	var _ func(ctx context.Context, k *client.Client, root string, in io.Reader, fn func([]*subtree.Change) error) error = subtree.CompareBatches
	var _ func(ctx context.Context, k *client.Client, root string, in io.Reader, fn func(*subtree.Change) error) error = subtree.Compare
	var _ func(ctx context.Context, k *client.Client, root string, fn func(*subtree.Node) error, denied func(path string)) error = subtree.Export
	var _ error = subtree.ErrInput
}

var _ = func(x *subtree.Change) {
	var _ *[]string = &x.Access
	var _ *[]byte = &x.After
	var _ *[]byte = &x.Before
	var _ *bool = &x.Create
	var _ *string = &x.Path
	var _ *int32 = &x.Version
	var _ func(o *client.Ops) = x.AddTo
}

var _ = func(x *subtree.Node) {
	var _ *[]string = &x.ACL
	var _ *[]byte = &x.Bytes
	var _ *string = &x.Path
	var _ **string = &x.Text
}

var _ = func(x *subtree.Rehearsal) {
	var _ func(ctx context.Context, k *client.Client, changes []*subtree.Change) (int, error) = x.Apply
}

// Package embedded.
var _ = func() {
	var _ func(o embedded.Options) (*embedded.Server, error) = embedded.New
	var _ func(t embedded.TB) (address string) = embedded.Start
}

var _ = func(x *embedded.Options) {
	var _ *string = &x.Address
	var _ *string = &x.Dir
}

var _ = func(x *embedded.Server) {
	var _ func() string = x.Address
	var _ func() error = x.Close
}

var _ = func(x embedded.TB) {
	var _ func(func()) = x.Cleanup
	var _ func(args ...any) = x.Fatal
	var _ func() = x.Helper
}

// What 0.4.0 has added.
var _ = func(c *client.Client, k *recipes.Cache, s *subtree.Saved, n *subtree.Counters, e *embedded.Cluster) {
	_ = []error{recipes.ErrSilence, recipes.ErrUnknown}
	_ = []any{client.Options{RenewSession: true}, recipes.LockOptions{Curator: true}, recipes.Leader{Identifier: "", Token: 0},
		recipes.Change{Type: client.EventCreated, Node: recipes.Node{Path: "", Data: nil, Stat: client.Stat{}}}}
	var _ client.Dialer = client.DefaultDialer
	var _ func(context.Context, string) (time.Time, error) = c.Confirm
	var _ func(context.Context) (context.Context, bool) = c.PinSession
	var _ func(string, <-chan client.Event) = c.StopWatch
	var _ func(*client.Client, string) *recipes.Cache = recipes.NewCache
	var _ func() <-chan struct{} = k.Ready
	var _ func(string) (recipes.Node, bool) = k.Get
	var _ func(string) []recipes.Node = k.Children
	var _ func(context.Context, func(recipes.Change)) error = k.Run
	var _ func(*recipes.Election, context.Context, func(recipes.Leader)) error = (*recipes.Election).Observe
	var _ func(*recipes.Group, context.Context) ([]recipes.Member, error) = (*recipes.Group).List
	var _ func(*recipes.Held) time.Time = (*recipes.Held).Deadline
	var _ func(context.Context, *client.Client, string, []byte) error = recipes.Register
	var _ func(context.Context, *client.Client, string, io.Reader, func([]*subtree.Change) error) error = n.CompareBatches
	var _ func(context.Context, *client.Client, func(error)) error = n.Raise
	var _ func(iter.Seq[*wire.MirrorNode], string) (*subtree.Saved, error) = subtree.Save
	var _ func(context.Context, *client.Client, bool, func(subtree.Action, string)) error = s.Restore
	var _ func(embedded.TB, int) *embedded.Cluster = embedded.StartCluster
	var _ func() []string = e.Addresses
	var _ func(int) = e.Stop
	var _ func(int) = e.Start
	var _ func() int = e.Leader
	var _ func(int64) = e.Expire
}

// Packages cli/serve and cli/serve/page, whose code is in server now.
var _ = func(f *serve.Follower) {
	_ = []any{serve.Commands, serve.LoadRunning, serve.NewLogQueue, serve.NewLogger, serve.AwaitOwnName, serve.Invite, serve.TokenVariable,
		serve.Flags{Join: "", Host: "", TLS: ""}.Follow, f.AwaitEverything, f.Close, f.Node, page.New(page.Options{Dial: nil}).Close}
}

// Parts of a server.
var (
	_ func(*node.Node, string) (net.Conn, error)                                  = (*node.Node).Connect
	_ func(*auth.Providers, *auth.Login, []byte) ([]byte, []tree.Identity, error) = (*auth.Providers).Respond
	_ func(auth.Operators, *auth.Connection, []tree.Identity) bool                = auth.Operators.Include
	_ func(auth.Operators, *auth.Connection) string                               = auth.Operators.Refuse
	_ func(*clients.Service, string, []byte, *auth.Connection) (bool, error)      = (*clients.Service).Governs
	_ func(*monitor.Monitor, string, monitor.Trees) http.Handler                  = (*monitor.Monitor).Commands
	_ func(*replica.Replica) []uint64                                             = (*replica.Replica).Expired
)
