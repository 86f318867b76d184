package statemachine

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/costly"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/ledger"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/storage/kv"
)

// betweenNodes lists the internal commands whose arguments no client chooses. Their senders bound them. Package ft tests the memory of _search.
var betweenNodes = strings.Fields(`_attempt _changes _commit _cut _decision _droprejected _fetch _finish _libraries _merge _misplaced _move _parts _prepare
	_preview _random _rejected _repeat _rescue _role _setlibraries _settime _split _stored _unmoved _adoptindexes _holdmoves _search`)

// A new command has to show what it takes at worst, or one call of it may kill all replicas, and again at each start.
func TestEveryCommandHasACostlyInput(t *testing.T) {
	has := map[*eval.Spec]bool{}
	for _, s := range costly.Read(t) {
		for _, line := range s.Inputs {
			has[words(strings.Fields(line)...).Spec] = true
		}
	}
	for _, s := range command.All() {
		if s.Evaluation() != nil && has[s.Public()] == slices.Contains(betweenNodes, s.FullName()) {
			t.Errorf("%s needs its costliest inputs in testdata/costliest.txt, unless it is in betweenNodes", s.FullName())
		}
	}
}

// No command takes much more memory than it counts: as a write with history on, as a write beside others, as a read, and at the coordinator.
func TestCommandsCountTheirMemory(t *testing.T) {
	if !costly.Prepare(t) {
		return
	}
	sections := costly.Read(t)
	if testing.Short() {
		sections = sections[:1]
	}
	for _, s := range sections {
		t.Run(s.Name, func(t *testing.T) {
			c := newCostlyTablet(t, s)
			for _, line := range s.Inputs {
				c.try(line)
			}
		})
	}
}

// costlyTablet is a tablet with the data of a section. No input changes it.
type costlyTablet struct {
	*part
	t     *testing.T
	limit int
	head  []byte
}

func newCostlyTablet(t *testing.T, s *costly.Section) *costlyTablet {
	c := &costlyTablet{part: newPart(t), t: t, limit: s.MiB << 20}
	c.state.slots = slot.All
	if s.Name == "ledgers" {
		c.apply(Entry{Kind: SetLayout, Commands: LayoutCommands(&slot.Layout{Version: 1, Kept: []slot.Keyspace{{Prefix: "l"}}, Ledgers: []slot.Ledger{{Prefix: "l"}}})})
		c.flush()
		c.resume()
	}
	for _, line := range s.Setup {
		if reply := c.write(c.applier, nil, c.entry(c.command(line), eval.MaxMemory)); reply[0] == '-' {
			t.Fatalf("%s: %.200s", line, reply)
		}
		c.flush()
	}
	history := backlog.Settings{ID: 1, Millis: 1 << 40, Bytes: backlog.MaxBytes}
	c.apply(Entry{Kind: SetHistory, Commands: []request.Command{request.NewCommand(history.Append(nil))}})
	c.flush()
	c.head = c.state.AppendPartition(c.state.Append(nil))
	return c
}

// command returns the command of a line, as a tablet gets it.
func (c *costlyTablet) command(line string) request.Command {
	args := costly.Expand(strings.Fields(line))
	for i, arg := range args {
		if inner, ok := strings.CutPrefix(arg, "="); ok {
			args[i] = c.computed(strings.Split(inner, ":"))
		}
	}
	cmd, all := words(args...), eval.Transaction{}
	switch {
	case cmd.Spec.Flags&eval.Nested != 0:
		for rest := cmd.Args[1:]; len(rest) > 0; {
			end := slices.IndexFunc(rest, func(w []byte) bool { return string(w) == ";" })
			all.Commands, rest = append(all.Commands, eval.Command{Args: rest[:end]}), rest[end+1:]
		}
	case cmd.Spec.Eval == nil:
		all.Commands = []eval.Command{cmd}
	default:
		return cmd
	}
	return request.NewCommand(all.Encode(cmd.Spec.IsWrite())...)
}

// computed returns an argument that is no text: one of those below, or the reply to a read.
func (c *costlyTablet) computed(args []string) string {
	writer := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	switch args[0] {
	case "writer":
		return string(writer[ed25519.SeedSize:])
	case "signature": // of a key and a value
		return string(ledger.Sign(writer, slot.LedgerID{}, []byte(args[1]), []byte(args[2]), ledger.Hash{}))
	case "leaf": // the latest one of a key
		reply, _, _ := resp.Parse(c.read(words("QUORD.HISTORY", args[1]), eval.MaxMemory))
		return string(reply.Elems[1].Text)
	case "part": // of a list with a number of empty elements
		var b parts.Builder
		b.Begin(parts.List, 0, 0)
		for range costly.Number(args[1]) {
			b.Text(nil)
		}
		return string(b.End(true))
	}
	reply := c.read(words(args...), eval.MaxMemory)
	text, _, err := resp.BulkAt(reply)
	if err != nil {
		c.t.Fatalf("%s: %.200s", args, reply)
	}
	return string(text)
}

func (c *costlyTablet) entry(cmd request.Command, limit int) []byte {
	c.index++
	e := Entry{
		Kind: Write, ID: RequestID{Number: c.index, Low: c.index}, Time: c.state.Time, Layout: c.state.layout.Number(),
		Memory: uint64(limit >> 20), MaxValue: uint64(limit), Commands: []request.Command{cmd},
	}
	return e.Encode()
}

// write applies an entry. The reply is nil if the write is postponed.
func (c *costlyTablet) write(a *Applier, allowance *Allowance, entry []byte) (reply []byte) {
	var r Result
	e, err := DecodeEntry(entry, &CommandBuffer{Allowance: allowance})
	if err == nil {
		r, err = a.ApplyWithin(allowance, c.index, &e, false)
	}
	if errors.Is(err, ErrPostponed) {
		return nil
	}
	if err = errors.Join(err, r.Failure); err != nil {
		c.t.Fatal(err)
	}
	return r.Replies[0]
}

// replyOfRead returns the bound for the reply of a read. It is to the limit as on a node of 256 MiB.
func replyOfRead(limit int) int { return limit / 32 * (eval.MaxReply >> 20) }

func (c *costlyTablet) read(cmd request.Command, limit int) []byte {
	r := ReadContext{State: uncached{c.store}, Time: c.state.Time, MaxValue: limit, Sizes: &c.state.Sizes, Known: new(LongValues)}
	r.Known.Running.Memory.Store(uint64(limit >> 20))
	r.Known.Running.leastReply = replyOfRead(limit)
	replies, _ := c.machine.Read(&r, []request.Command{cmd}, nil)
	return replies[0]
}

// uncached copies each value, like a store that reads it from the disk.
type uncached struct{ kv.Reader }

func (u uncached) Get(key []byte) ([]byte, error) {
	value, err := u.Reader.Get(key)
	return bytes.Clone(value), err
}

// namesALimit matches the errors of valid inputs. An input with another error has not reached the costly part of its command.
var namesALimit = regexp.MustCompile(`command-memory-limit|--max-value|counted work|at most \d+|LFU maxmemory policy|only a read of a tablet|(take more than|may take|may have) \d+ bytes`)

func (c *costlyTablet) try(line string) {
	check := func(how string, counted int, run func() (reply []byte)) {
		var reply []byte
		taken := costly.Taken(costly.TakenPerCounted*counted, func() {
			whole := run()
			reply = bytes.Clone(whole[:min(len(whole), 300)])
		})
		if taken > costly.TakenPerCounted*counted {
			c.t.Errorf("%s: %s takes %.1f times the %d KiB that it may count, and answers %.30q", line, how, float64(taken)/float64(counted), counted>>10, reply)
		}
		if bytes.HasPrefix(bytes.TrimPrefix(reply, []byte("*1\r\n")), []byte("-")) && !namesALimit.Match(reply) {
			c.t.Errorf("%s: %s answers %q", line, how, reply)
		}
	}
	cmd := c.command(line)
	entry := c.entry(cmd, c.limit)
	write := func(allowance *Allowance) []byte {
		state, head := State{}, codec.NewReader(c.head)
		state.Decode(&head)
		state.DecodePartition(&head)
		a := NewApplier(c.tablet, c.machine, uncached{c.store}, &state, nil, nil)
		a.Notify = ^eval.EventClasses(0)
		return c.write(a, allowance, entry)
	}
	postponed := false
	check("a write beside others", c.limit/8, func() []byte {
		return write(&Allowance{Bytes: c.limit / 8, Claim: func() bool { postponed = true; return false }})
	})
	if postponed {
		check("a write", c.limit, func() []byte { return write(nil) })
	}
	if !cmd.Spec.IsWrite() {
		check("a read", replyOfRead(c.limit), func() []byte { return c.read(cmd, c.limit) })
	}
	if mayCrossTablets(&cmd) {
		check("a draft", c.limit, func() []byte { return c.draft(&cmd) })
	}
}
