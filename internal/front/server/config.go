package server

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/front/audit"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/front/secure"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/ft"
	"github.com/quorddb/quord/internal/redis/worklog"
	"github.com/quorddb/quord/internal/serving/family"
)

// Config holds the settings of a Server. Zero means the default.
type Config struct {
	// Password is that of the default user, unless the cluster has one. If both are empty, this user needs none.
	Password string
	// Replaced is users.Config.Replaced.
	Replaced []string
	// NodeID is the id of this node.
	NodeID string
	// Rescue gives all rights to clients on loopback, whatever password they send.
	Rescue bool
	// Standalone is set for a node in the place of redis-server.
	Standalone *Standalone `json:"-"`
	// Audit is the audit log, or nil. It also gets the writes of the users in AuditWrites.
	Audit       *audit.Log `json:"-"`
	AuditWrites []string
	// Saver makes the backups for SAVE and BGSAVE; by default nothing is saved.
	Saver *operator.Saver `json:"-"`
	// RDB makes the files for SYNC, which is refused without it.
	RDB PrepareRDB `json:"-"`
	// Searches holds the parsed searches, which sessions share with the leaders on this node. It may be nil.
	Searches *ft.Commands `json:"-"`
	// Marks tells which messages about changed keys to expect; it may be nil.
	Marks ChangeMarks `json:"-"`
	// Work has the latest commands that were much work; it may be nil.
	Work *worklog.Log `json:"-"`
	// Families gets the commands of clients; it may be nil.
	Families *family.Detector `json:"-"`
	// Pipelines counts the writes in long pipelines; it may be nil.
	Pipelines *growth.Pipelines `json:"-"`
	// Loops run the sessions; nil means goroutines.
	Loops *loop.Set `json:"-"`
	// MaxClients is the maximum number of connections; default 10,000. A few further ones serve only operators.
	MaxClients int
	// MaxValue is the maximum length of a value in bytes, default 32 MiB. MaxKey is the maximum length of a key,
	// default 64 KiB. A longer argument is refused, and the connection stays open. An argument over 512 MiB is a
	// protocol error.
	MaxValue, MaxKey int
	// MaxBatch and MaxBatchBytes bound the commands that a session executes together; default 8192 and 1 MiB. A single
	// command may be longer.
	MaxBatch, MaxBatchBytes int
	// MaxOutput is the number of bytes of replies that a session collects before it writes; default 16 MiB. Later
	// commands wait until the client has received these replies. The reply to an MGET over several tablets may be 16
	// times as long, or take eval.MemoryLimit if that is set higher.
	MaxOutput int
	// MaxInput bounds the input buffers of all connections together, without the first 64 KiB of each; default 1 GiB. A
	// connection that needs more waits, and clients that send too slowly are disconnected. A command keeps its memory until its
	// reply, so this also bounds the large commands under way. One command may exceed it.
	MaxInput int64
	// MaxAhead bounds the commands of clients that write a long pipeline before they read (package input). Unless it is above MaxInput, they
	// count towards MaxInput.
	MaxAhead int64
	// MaxCommand bounds the bytes of a command or a transaction; by default and at most, twice MaxValue plus MaxBatchBytes.
	MaxCommand int
	// MaxPipelines is further memory for reading pipelines in pieces of up to 64 KiB instead of 4 KiB (resp.Pool); default a quarter of
	// MaxInput. It bounds the writes under way, of which a node holds several copies.
	MaxPipelines int64
	// MaxReplies bounds the replies of all connections together, without the first 16 KiB of each; default 1 GiB. A
	// connection waits if there is no memory for its reply, and clients that receive too slowly are disconnected.
	MaxReplies int64
	// MaxPushed is the number of bytes of messages that may wait for a client that has not requested them, and one
	// message more; default 32 MiB. A client that is further behind is disconnected.
	MaxPushed int
	// MaxSubscribed bounds the memory of the subscriptions of all clients, in bytes; default 256 MiB. A subscription takes
	// 256 bytes and the length of its name. Each client may have 2 KiB of them in any case.
	MaxSubscribed int64
	// MaxCached bounds the memory for the keys that clients with CLIENT TRACKING have read, in bytes; default 256 MiB. A key takes
	// 128 bytes, the length of its name, and four to eight bytes for each reader. Beyond the bound, clients are told to forget keys.
	MaxCached int64
	// MaxCopies bounds the memory for copies of hot values, in bytes; default 64 MiB.
	MaxCopies int64
	// MaxSampled bounds the memory of a measurement of QUORD.USAGE. The default sample is always allowed.
	MaxSampled int64
	// CommandTimeout is the maximum pause within a command; default 30 s.
	CommandTimeout time.Duration
	// WriteTimeout is the maximum time in which a client receives nothing of its replies. 0 means no limit, as in
	// Redis: the client is then disconnected only for lack of memory.
	WriteTimeout time.Duration
	// CloseTimeout replaces WriteTimeout when the server closes, if it is shorter; default 3 s.
	CloseTimeout time.Duration
	// AuthTimeout is the time that a client has to authenticate; default 10 s. It has no effect without a password.
	AuthTimeout time.Duration
	// AdminTimeout bounds QUORD commands that ask other nodes, and the time that FLUSHALL continues after a tablet has
	// failed; default 10 s.
	AdminTimeout time.Duration
	// RequestTimeout is that of the node: how long BLPOP of a cluster-aware client waits for a leader; default 4 s.
	RequestTimeout time.Duration
	// IdleTimeout closes a connection that has sent nothing for this time; 0 means never, as in Redis.
	IdleTimeout time.Duration

	// Gate lets clients use TLS, or requires it. Without one, all connections are plain.
	Gate *secure.Gate `json:"-"`
	// AnswerConsole answers the question in another node's ConsoleQuestion. It may be nil.
	AnswerConsole func(question []byte) []byte `json:"-"`
	// Now is the clock; default time.Now.
	Now func() time.Time `json:"-"`
	// Log receives messages for the operator; default slog.Default.
	Log *slog.Logger `json:"-"`
}

// maxSkip is the longest argument that is skipped instead of closing the connection. It is also the limit of Redis.
const maxSkip = 512 << 20

// Validate returns an error that names the invalid setting.
func (c Config) Validate() error {
	for name, n := range map[string]int64{
		"MaxClients": int64(c.MaxClients), "MaxValue": int64(c.MaxValue), "MaxKey": int64(c.MaxKey),
		"MaxBatch": int64(c.MaxBatch), "MaxBatchBytes": int64(c.MaxBatchBytes), "MaxOutput": int64(c.MaxOutput),
		"MaxPushed": int64(c.MaxPushed), "MaxInput": c.MaxInput, "MaxPipelines": c.MaxPipelines, "MaxReplies": c.MaxReplies, "MaxSubscribed": c.MaxSubscribed, "MaxCached": c.MaxCached,
		"MaxCopies": c.MaxCopies, "MaxAhead": c.MaxAhead, "MaxCommand": int64(c.MaxCommand), "CommandTimeout": int64(c.CommandTimeout),
		"WriteTimeout": int64(c.WriteTimeout), "PartingTimeout": int64(c.CloseTimeout), "AuthTimeout": int64(c.AuthTimeout),
		"AdminTimeout": int64(c.AdminTimeout), "IdleTimeout": int64(c.IdleTimeout), "RequestTimeout": int64(c.RequestTimeout),
	} {
		if n < 0 {
			return fmt.Errorf("server: %s is %d, it must not be negative", name, n)
		}
	}
	if c.MaxValue > maxSkip {
		return fmt.Errorf("server: MaxValue is %d, the protocol allows %d at most", c.MaxValue, maxSkip)
	}
	return nil
}

func (c Config) withDefaults() Config {
	def := func(v *int, d int) {
		if *v == 0 {
			*v = d
		}
	}
	def(&c.MaxClients, 10_000)
	def(&c.MaxValue, 32<<20)
	def(&c.MaxKey, 64<<10)
	def(&c.MaxBatch, 8192)
	def(&c.MaxBatchBytes, 1<<20)
	def(&c.MaxOutput, 16<<20)
	def(&c.MaxPushed, 32<<20)
	if c.MaxInput == 0 {
		c.MaxInput = 1 << 30
	}
	if c.MaxPipelines == 0 {
		c.MaxPipelines = c.MaxInput / 4
	}
	dur := func(v *time.Duration, d time.Duration) {
		if *v == 0 {
			*v = d
		}
	}
	if c.MaxReplies == 0 {
		c.MaxReplies = 1 << 30
	}
	if c.MaxSubscribed == 0 {
		c.MaxSubscribed = 256 << 20
	}
	if c.MaxCopies == 0 {
		c.MaxCopies = 64 << 20
	}
	if c.MaxCached == 0 {
		c.MaxCached = 256 << 20
	}
	dur(&c.CommandTimeout, 30*time.Second)
	dur(&c.CloseTimeout, 3*time.Second)
	if c.WriteTimeout > 0 {
		c.CloseTimeout = min(c.CloseTimeout, c.WriteTimeout)
	}
	dur(&c.AuthTimeout, 10*time.Second)
	dur(&c.AdminTimeout, 10*time.Second)
	dur(&c.RequestTimeout, 4*time.Second)
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Log == nil {
		c.Log = slog.Default()
	}
	if c.Saver == nil {
		c.Saver = operator.NewSaver(nil, c.Log)
	}
	return c
}

// maxPayload bounds the payload of RESTORE, unless MaxValue is higher. With its key it fits into one request to a tablet.
const maxPayload = 48<<20 - 128<<10

// limits returns the limits of the protocol reader, before and after authentication.
func (c *Config) limits(authenticated bool) resp.Limits {
	if !authenticated {
		return resp.BeforeAuth()
	}
	most := cmp.Or(c.MaxCommand, math.MaxInt)
	return resp.Limits{MaxBulk: c.MaxValue, MaxPayload: min(maxPayload, most), MaxCommand: min(2*c.MaxValue+c.MaxBatchBytes, most), MaxSkip: maxSkip}
}

// ErrClosed is returned by Serve after Close.
var ErrClosed = errors.New("server: closed")
