package eval

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Func evaluates a command on v and appends the reply to out. args begins with the command name; their number has been
// checked.
type Func func(v View, args [][]byte, out []byte) []byte

// Spec is one entry of the command table. Specs are shared and must not be modified.
type Spec struct {
	// Name is the command name in lower case; for a subcommand only its own word (see FullName).
	Name string
	// Summary, Since (a version of Redis, or of Quord for its own commands), Group and Complexity document the command,
	// and Arguments its syntax. ReplacedBy is set if the command is deprecated.
	Summary, Since, Group, Complexity string
	Arguments                         []Argument
	ReplacedBy, DeprecatedSince       string
	// Format is the format that introduced the command; 0 means format 1. OptionFormat is set if the command has gained options
	// since, and returns the format that introduced those in args. See Needs.
	Format       format.Number
	OptionFormat func(args [][]byte) format.Number
	// Arity is the number of arguments including the name; a negative value means at least that many.
	Arity int
	Flags Flags
	// First, Last and Step select the key arguments: First, First+Step, ... up to Last. A negative Last counts from the
	// end. First is 0 if the command has no keys. If Count is not 0, the argument at this position is the number of keys
	// from First on, which may be 0.
	First, Last, Step, Count int
	// Keyword is set if the keys follow a word, which is searched from the position First on. They are the first half of the
	// arguments after it. ParseKeys then finds them as the evaluation does, and returns false if the arguments are invalid.
	Keyword   string
	ParseKeys func(f format.Number, args [][]byte) (keys [][]byte, ok bool)
	// Target is set if a key that receives the result stands outside of the others.
	Target *Target
	// Sources is set for a write whose lookups of some keys count as hits and misses, as in Redis. It returns these keys in the order of
	// their lookups.
	Sources func(s *Spec, args [][]byte) [][]byte
	// Destination is set if the command may write a key of another database. It returns false if it does not.
	Destination func(args [][]byte) (database uint8, key []byte, ok bool)
	// Databases is set if the arguments, and not the client's choice, tell which databases the command uses.
	Databases func(args [][]byte) []acl.Database
	// Derived is set if the command reads further keys, whose names follow from the data.
	Derived bool
	// KeyFlags describes the command's use of its keys, in the terms of COMMAND INFO. OtherKeyFlags, if not empty, is the
	// description of all keys but the first.
	KeyFlags, OtherKeyFlags string
	// Categories holds the ACL categories that do not follow from Flags (see ACL).
	Categories Categories
	// Tips are hints for clients of a cluster.
	Tips []string
	// Where is the component that executes the command. Eval is set if and only if it is Tablet.
	Where Where
	// Route is the handler at the leader of the tablet.
	Route Route
	// Split selects how a command with keys in several tablets is divided, and how the replies are combined.
	Split Split
	// Scope is how many records the evaluation reads or changes. It is set if and only if Eval is.
	Scope Scope
	Eval  Func
	// Copies is set if a reply holds copies of whole values, which may be long.
	Copies bool
	// Lends is set if the whole reply may be one long value, which the command passes to AppendLong.
	Lends bool
	// WholeStrings is set if the command reads all of the strings at its keys.
	WholeStrings bool
	// Replaces, if not nil, reports whether the command stores its keys without looking at them. Only speed depends on it.
	Replaces func(args [][]byte) bool
	// Inside evaluates a command of the Session or the Cluster in a tablet, as a part of a transaction or a script. It is nil if
	// that is impossible. Commands of the Cluster need a tablet that holds all keys.
	Inside Func
	// Reach returns how many bytes the command may store for its key in a format, or 0 if the arguments are invalid.
	// It is nil for commands that write no more than their arguments and the values of their keys hold.
	Reach func(args [][]byte, f format.Number) int
	// CopiesOption is the position of the option "W replicas", or 0 if the command has none. See WantedCopies.
	CopiesOption int
	// AnswersOption is the position of the option "R replicas", or 0 if the command has none. See WantedAnswers.
	AnswersOption int
	// Hint is set if the command can become a hint, in an always-writable keyspace without a leader.
	Hint HintKind
	// Resolve finds the commands of a transaction in the table. It is set if and only if the flag Nested is.
	Resolve func(args [][]byte) *Spec
	// Blocking is set for commands that may wait for data.
	Blocking    *Blocking
	Subcommands []*Spec

	// The table sets these: the command of a subcommand, and the other form of a command that executes scripts. See Restricted.
	Container, Unrestricted, RestrictedForm *Spec

	rights specRights
}

// FullName returns the name for error messages and COMMAND, such as "get" or "client|list".
func (s *Spec) FullName() string {
	if s.Container == nil {
		return s.Name
	}
	return s.Container.Name + "|" + s.Name
}

// IsScript reports whether the command executes a script or a function.
func (s *Spec) IsScript() bool { return s.Count > 0 && s.Categories&ScriptingCategory != 0 }

// IsWrite reports whether the command must go through the log of its tablet.
func (s *Spec) IsWrite() bool { return s.Flags&(Write|MayWrite) != 0 }

// Evaluation returns the function that evaluates the command in a transaction, or nil.
func (s *Spec) Evaluation() Func {
	if s.Eval == nil {
		return s.Inside
	}
	return s.Eval
}

// CheckArity reports whether n arguments, including the name, are a valid number for the command. It also checks that
// keys and values come in pairs, so a command that passed can be split.
func (s *Spec) CheckArity(n int) bool {
	return s.Takes(n) && (s.Step < 2 || s.Last >= 0 || (n-s.First)%s.Step == 0)
}

// Publishes reports whether the command is PUBLISH or SPUBLISH. s may be nil.
func (s *Spec) Publishes() bool {
	return s != nil && s.Flags&PubSub != 0 && (s.Name == "publish" || s.Name == "spublish")
}

// Takes reports whether n arguments agree with Arity.
func (s *Spec) Takes(n int) bool { return n == s.Arity || s.Arity < 0 && n >= -s.Arity }

// KeyRange returns the positions of the keys in args: first, first+step, ... up to and including last. If there are no
// keys, first is greater than last. step is always at least 1.
func (s *Spec) KeyRange(args [][]byte) (first, last, step int) {
	switch {
	case s.First == 0:
		return 1, 0, 1
	case s.Keyword != "":
		return s.keysAfterWord(args)
	}
	last = s.Last
	switch {
	case s.Count > 0:
		if s.Count < len(args) {
			n, _ := resp.ParseInt(args[s.Count]) // evaluation refuses a wrong number
			last = s.First + (int(min(max(n, 0), int64(len(args))))-1)*s.Step
		}
	case last < 0:
		last += len(args)
	}
	return s.First, min(last, len(args)-1), s.Step
}

func (s *Spec) keysAfterWord(args [][]byte) (first, last, step int) {
	for i := s.First; i < len(args); i++ {
		if EqualFold(args[i], s.Keyword) {
			return i + 1, i + (len(args)-i-1)/2, 1
		}
	}
	return 1, 0, 1
}

// Target is the position of a key that receives a result: a fixed one, or that after the last of some words. The words are
// searched from the position From on.
type Target struct {
	Position int
	Keywords []string
	From     int
}

// TargetOf returns the position of the Target in args, or 0 if there is none.
func (s *Spec) TargetOf(args [][]byte) int {
	if s.Target == nil {
		return 0
	}
	at := s.Target.Position
	for i := max(s.Target.From, 1); i < len(args)-1; i++ {
		for _, word := range s.Target.Keywords {
			if EqualFold(args[i], word) {
				at = i + 1
			}
		}
	}
	return min(at, len(args)-1)
}

// Keys returns the keys in args. KeyRange and TargetOf give the same information without allocating.
func (s *Spec) Keys(args [][]byte) [][]byte {
	var keys [][]byte
	for _, at := range s.KeyPositions(args) {
		keys = append(keys, args[at])
	}
	return keys
}

// KeyPositions returns the positions of the keys in args, in ascending order.
func (s *Spec) KeyPositions(args [][]byte) (positions []int) {
	for first, last, step := s.KeyRange(args); first <= last; first += step {
		positions = append(positions, first)
	}
	if at := s.TargetOf(args); at > 0 {
		positions = append(positions, at)
		slices.Sort(positions)
	}
	return positions
}

// HasSeveralKeys reports whether the command can have more than one key among its own arguments.
func (s *Spec) HasSeveralKeys() bool {
	return s.Last != s.First || s.Count > 0 || s.Target != nil || s.Keyword != ""
}

// Subcommand returns the subcommand with this name, ignoring case, or nil.
func (s *Spec) Subcommand(name []byte) *Spec {
	for _, sub := range s.Subcommands {
		if EqualFold(name, sub.Name) {
			return sub
		}
	}
	return nil
}

// Route names the handler of a command at the leader of its tablet.
type Route uint8

// Handlers at the leader.
const (
	ToData    Route = iota // the tablet's group reads or proposes it
	ToStep                 // it carries a message of a transaction over several tablets (package txn)
	ToWait                 // it is a condition, which tells whether a client has to wait; see Blocking
	ToSplit                // it begins a split, or asks about one
	ToStored               // it counts the replicas that have the log on disk
	ToCut                  // it is a step of the cut for a backup
	ToTime                 // it sets the tablet's time
	ToIndexes              // it asks the indexes of the replica
	ToMoves                // it holds the moves of keys during a search
)

// Where is the component that executes a command.
type Where uint8

// Components that execute commands.
const (
	// Session: the front end alone, from its state of the connection and the node.
	Session Where = iota
	// Tablet: the tablet that holds the keys, with Eval.
	Tablet
	// Cluster: the front end, which queries nodes or all tablets.
	Cluster
)

// Split selects how a command with keys in several tablets is divided. Each part is atomic, but the whole command is
// not.
type Split uint8

// Ways to split a command.
const (
	// None: the command is never divided.
	None Split = iota
	// Sum: the parts return integers, which are added.
	Sum
	// Gather: the parts return arrays with one element per key, which are merged in the order of the keys.
	Gather
	// All: the parts return OK or an error; the first error is returned.
	All
)

// Scope is how many records of a tablet the evaluation of a command reads or changes.
type Scope uint8

// The scopes.
const (
	// OneRecord: at most one record, that of the command's first key.
	OneRecord Scope = iota + 1
	// SeveralRecords: the records of several keys, a range of records, or their number. The View shows all of them at one
	// moment.
	SeveralRecords
)

// Flags are properties of a command.
type Flags uint32

// All flags up to MovableKeys are those of COMMAND INFO.
const (
	// Write: may change data and goes through the log.
	Write Flags = 1 << iota
	// ReadOnly: reads data and never changes it.
	ReadOnly
	// DenyOOM: may need more memory; refused when memory is exhausted.
	DenyOOM
	// Admin: for operators.
	Admin
	// PubSub: subscribes to channels or publishes messages.
	PubSub
	// NoScript: not from scripts.
	NoScript
	// Loading: served while the node starts.
	Loading
	// Stale: served while the node is disconnected from the cluster.
	Stale
	// Fast: takes constant or logarithmic time.
	Fast
	// NoAuth: allowed before authentication.
	NoAuth
	// AllowBusy: allowed while a script runs for too long.
	AllowBusy
	// SkipMonitor: the front end shows the command to MONITOR by itself.
	SkipMonitor
	// SkipSlowlog: not recorded in the slow log.
	SkipSlowlog
	// NoMandatoryKeys: may have no keys although it has key arguments.
	NoMandatoryKeys
	// NoAsyncLoading: not while a node loads data in the background, which it never does here.
	NoAsyncLoading
	// NoMulti: not after MULTI, for example because it may take hours.
	NoMulti
	// WaitsForData: "blocking" in Redis; see Spec.Blocking.
	WaitsForData
	// MovableKeys: the positions of the keys depend on other arguments.
	MovableKeys
	// MayWrite: goes through the log like a Write, because it may change data.
	MayWrite
	// Internal: sent by the front end to tablets; clients cannot name it.
	Internal
	// Nested: the arguments hold other commands (see Transaction).
	Nested
	// Merges: applies hints, which may need more memory.
	Merges
	// PlainStore: in a pipeline it waits only for the earlier commands on its own tablet (package pipeline).
	PlainStore
	// Serial: in a pipeline it also waits for a predecessor with the same name.
	Serial
	// NeedsReplica: a copy of the value cannot answer it, because it concerns the accesses of the key or its ledger (package hot).
	NeedsReplica
	// StaysAtTablet: the coordinator cannot execute it, so a pipeline keeps its order by waves.
	StaysAtTablet
	// UsesTime: the reply may change with the time alone, while nothing expires. Every such read with keys has the flag.
	UsesTime
)

// flagNames holds the names for COMMAND INFO, in the order of the bits.
var flagNames = [...]string{
	"write", "readonly", "denyoom", "admin", "pubsub", "noscript", "loading", "stale", "fast", "no_auth", "allow_busy",
	"skip_monitor", "skip_slowlog", "no_mandatory_keys", "no_async_loading", "no_multi", "blocking", "movablekeys",
}

// Names returns the flag names for COMMAND INFO.
func (f Flags) Names() []string {
	var names []string
	for i, name := range flagNames {
		if f&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// String returns the names separated by commas.
func (f Flags) String() string { return strings.Join(f.Names(), ",") }

// Categories is a set of ACL categories.
type Categories uint32

// The ACL categories. ReadCategory, WriteCategory, FastCategory, SlowCategory, AdminCategory and BlockingCategory follow
// from a command's flags.
const (
	KeyspaceCategory Categories = 1 << iota
	ReadCategory
	WriteCategory
	StringCategory
	FastCategory
	SlowCategory
	AdminCategory
	DangerousCategory
	ConnectionCategory
	ScriptingCategory
	BitmapCategory
	HashCategory
	ListCategory
	SetCategory
	SortedSetCategory
	PubSubCategory
	TransactionCategory
	StreamCategory
	BlockingCategory
	HyperLogLogCategory
	GeoCategory
	JSONCategory
	BloomCategory
	SearchCategory
	CuckooCategory
	CountMinCategory
	TopKCategory
)

var CategoryNames = [...]string{
	"keyspace", "read", "write", "string", "fast", "slow", "admin", "dangerous", "connection", "scripting", "bitmap",
	"hash", "list", "set", "sortedset", "pubsub", "transaction", "stream", "blocking", "hyperloglog", "geo", "json", "bloom", "search",
	"cuckoo", "cms", "topk",
}

// Names returns the category names for ACL CAT, without the '@'.
func (c Categories) Names() []string {
	var names []string
	for i, name := range CategoryNames {
		if c&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// CategoryOf returns the category with this name, ignoring case, or 0.
func CategoryOf(name []byte) Categories {
	for i, n := range CategoryNames {
		if EqualFold(name, n) {
			return 1 << i
		}
	}
	return 0
}

// ACL returns all ACL categories of the command: Categories and those implied by Flags.
func (s *Spec) ACL() Categories {
	c := s.Categories
	if s.Flags&(Write|Admin) == Write { // otherwise +@write would let a program choose the writers of a ledger
		c |= WriteCategory
	}
	if s.Flags&ReadOnly != 0 && c&ScriptingCategory == 0 {
		c |= ReadCategory
	}
	if s.Flags&Admin != 0 {
		c |= AdminCategory | DangerousCategory
	}
	if s.Flags&WaitsForData != 0 {
		c |= BlockingCategory
	}
	if s.Flags&PubSub != 0 {
		c |= PubSubCategory
	}
	if s.Flags&Fast != 0 {
		c |= FastCategory
	} else {
		c |= SlowCategory
	}
	return c
}

// Argument documents one argument or a group of arguments, in the terms of COMMAND DOCS.
type Argument struct {
	Name string
	// Type is key, string, integer, double, pattern, unix-time, pure-token, oneof or block.
	Type string
	// Token is the word before the argument, or the argument itself for a pure-token.
	Token string
	// RepeatToken says that the Token stands before each of Multiple arguments.
	Optional, Multiple, RepeatToken bool
	// KeySpec is the position of a key's specification in COMMAND INFO.
	KeySpec int
	// Arguments holds the alternatives of a oneof or the members of a block.
	Arguments []Argument
}

// Coordinated reports whether the coordinator of transactions can evaluate the command.
func (s *Spec) Coordinated() bool { return s != nil && s.Evaluation() != nil && s.Route != ToStep }
