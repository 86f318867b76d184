package command

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/types/stream"
)

// These names of other packages remain for the callers that have not moved yet.

type (
	Blocking           = eval.Blocking
	Command            = eval.Command
	Growth             = eval.Growth
	EventClasses       = eval.EventClasses
	Event              = eval.Event
	HintKind           = eval.HintKind
	Lender             = eval.Lender
	Sharer             = eval.Sharer
	Missing            = eval.Missing
	Refusal            = eval.Refusal
	ScanOptions        = eval.ScanOptions
	Spec               = eval.Spec
	Scope              = eval.Scope
	Categories         = eval.Categories
	Argument           = eval.Argument
	Transaction        = eval.Transaction
	WatchedKey         = eval.WatchedKey
	TransactionCommand = eval.TransactionCommand
	View               = eval.View
	ScriptLimits       = eval.ScriptLimits
)

const (
	ConditionStart     = eval.ConditionStart
	Withdrawn          = eval.Withdrawn
	NoGrowth           = eval.NoGrowth
	ScriptGrowth       = eval.ScriptGrowth
	DataGrowth         = eval.DataGrowth
	GenericEvent       = eval.GenericEvent
	StringEvent        = eval.StringEvent
	HashEvent          = eval.HashEvent
	ExpiredEvent       = eval.ExpiredEvent
	EvictedEvent       = eval.EvictedEvent
	NewEvent           = eval.NewEvent
	KeyChannel         = eval.KeyChannel
	EventChannel       = eval.EventChannel
	SetHint            = eval.SetHint
	DeleteHint         = eval.DeleteHint
	IncrementHint      = eval.IncrementHint
	ExpireHint         = eval.ExpireHint
	IncrementFieldHint = eval.IncrementFieldHint
	SetFieldsHint      = eval.SetFieldsHint
	EditMembersHint    = eval.EditMembersHint
	LongValue          = eval.LongValue
	MaxReply           = eval.MaxReply
	ScanBound          = eval.ScanBound
	ScanBytes          = eval.ScanBytes
	MaxPattern         = eval.MaxPattern
	Tablet             = eval.Tablet
	Cluster            = eval.Cluster
	None               = eval.None
	Sum                = eval.Sum
	Gather             = eval.Gather
	All                = eval.All
	OneRecord          = eval.OneRecord
	SeveralRecords     = eval.SeveralRecords
	ReadOnly           = eval.ReadOnly
	DenyOOM            = eval.DenyOOM
	Admin              = eval.Admin
	PubSub             = eval.PubSub
	NoScript           = eval.NoScript
	Fast               = eval.Fast
	NoAuth             = eval.NoAuth
	SkipSlowlog        = eval.SkipSlowlog
	NoMulti            = eval.NoMulti
	Internal           = eval.Internal
	Nested             = eval.Nested
	Step               = eval.Step
	PlainStore         = eval.PlainStore
	Serial             = eval.Serial
	NeedsReplica       = eval.NeedsReplica
	StaysAtTablet      = eval.StaysAtTablet
	RecordWork         = eval.RecordWork
)

func Decline(condition [][]byte) [][]byte                 { return eval.Decline(condition) }
func HasWaited(condition [][]byte)                        { eval.HasWaited(condition) }
func ConditionOn(condition [][]byte, key string) [][]byte { return eval.ConditionOn(condition, key) }
func IsNothing(reply []byte) bool                         { return eval.IsNothing(reply) }
func Rivals(condition [][]byte) string                    { return eval.Rivals(condition) }
func WithTicket(condition [][]byte, ticket string) [][]byte {
	return eval.WithTicket(condition, ticket)
}
func Ticket(condition [][]byte) string     { return eval.Ticket(condition) }
func Withdraw(condition [][]byte) [][]byte { return eval.Withdraw(condition) }
func ConditionOf(condition [][]byte, positions []int) [][]byte {
	return eval.ConditionOf(condition, positions)
}
func ParseEvents(letters string) (c EventClasses, ok bool)    { return eval.ParseEvents(letters) }
func Match(pattern, s []byte) bool                            { return eval.Match(pattern, s) }
func MatchChannel(pattern, channel []byte) bool               { return eval.MatchChannel(pattern, channel) }
func MatchFold(pattern, s []byte) bool                        { return eval.MatchFold(pattern, s) }
func ParseScan(args [][]byte) (o ScanOptions, problem string) { return eval.ParseScan(args) }
func PatternTooLong(pattern []byte) string                    { return eval.PatternTooLong(pattern) }
func CategoryOf(name []byte) Categories                       { return eval.CategoryOf(name) }
func WantsLastIDs(args [][]byte) bool                         { return stream.WantsLastIDs(args) }
func LastIDs(args [][]byte) [][]byte                          { return stream.LastIDs(args) }
func WithIDs(args [][]byte, reply []byte) [][]byte            { return stream.WithIDs(args, reply) }
