package statemachine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The leader of a tablet evaluates its share of a divided batch (package coordinator) as the coordinator would: in a Draft. The result is an
// ordinary Prepare, which validates all that was read. So this evaluation is no part of the log format, and the leader may give it up for
// any reason. The coordinator then evaluates the commands itself.

// maxShareWork bounds the work of a share, about in nanoseconds, because the node's worker evaluates it.
const maxShareWork = 16 << 20

// EvaluateShare evaluates the commands of a share over the applied state, which r describes. It returns the Prepare without its batch,
// and the Result without its index. If the share is refused, the Prepare is nil. The error is that of the store.
// It sets Found and Missed of r, which count only if the batch is committed.
func (a *Applier) EvaluateShare(r *ReadContext, s *txn.Share, commands []txn.Shared) (*txn.Prepare, txn.Result, error) {
	result := txn.Result{Finished: a.state.batch.finished}
	data, ok := a.machine.(*Data)
	if !ok || a.state.Format() < s.Format {
		return nil, result, nil
	}
	source := newTabletSource(data, r, len(commands), s.MaxBytes)
	d := NewDraft(DraftConfig{
		Source: source, Store: noStore{}, Layout: data.layout, MaxWork: maxShareWork, Work: r.Known.workLog(),
		Format: s.Format, MaxValue: s.MaxValue, Memory: s.Memory, Notify: s.Notify, Cached: s.Cached, History: history.ID(s.History), Role: s.Role,
	})
	fits := d.evaluateShare(s, commands, source, &result)
	if err := source.view.err; err != nil {
		return nil, result, fmt.Errorf("read for a transaction: %w", err)
	}
	if !fits {
		return nil, result, nil
	}
	changes, err := d.Changes()
	if err != nil {
		return nil, result, err
	}
	p := &txn.Prepare{Basis: a.state.basis(), Time: r.Time, Checks: source.checks}
	changes.Time, changes.History = r.Time, s.Mark
	if s.History != 0 && len(s.Mark) == 0 {
		p.Changes, result.Rest = changes.AroundHistory()
	} else if !changes.Empty() {
		p.Changes = changes.Append(nil)
	}
	return p, result, nil
}

// evaluateShare evaluates commands over a source. It sets Time, Outputs and Unfit of the result, and reports whether all commands fit.
func (d *Draft) evaluateShare(s *txn.Share, commands []txn.Shared, source *tabletSource, result *txn.Result) bool {
	spanning := spanningKeys(commands)
	outputs, work, halfFull := make([]byte, 0, 16*len(commands)), 0, false
	var ahead [kv.MaxPrefetch]request.Command
	for i := range commands {
		if i%len(ahead) == 0 {
			next := commands[i:min(i+len(ahead), len(commands))]
			for j := range next {
				ahead[j] = next[j].Command
			}
			source.view.prefetch(source.view.r.State, source.view.r.Databases, ahead[:len(next)])
		}
		c, events, recorded := &commands[i], len(d.Events()), d.context.history.Size()
		at := Circumstances{Time: source.view.now, Seed: s.Seed + uint64(i), Writer: c.Origin.Writer}
		common := c.Origin.Spans || spanning[c.Hash]
		if common && c.Command.Spec.Flags&eval.UsesTime != 0 { // s.Time may lie before the write that has set a TTL
			result.Unfit = uint32(i + 1)
			return false
		}
		if common {
			at.Time = s.Time
		}
		var out txn.Output
		out.Reply, _ = d.Evaluate(&c.Command, at) // the source never guesses
		source.view.r.Found += d.hits.Found
		source.view.r.Missed += d.hits.Missed
		if common && d.askedTime {
			result.Time = source.view.now
		}
		lost := false
		if d.context.history != nil {
			out.History, lost = d.context.history.Commands()
		}
		out.History, out.Events = out.History[recorded:], d.Events()[events:]
		bytes := max(len(outputs)+len(out.Reply)+len(out.History), d.Bytes(), source.view.read)
		work += d.Work()
		if full := bytes > s.MaxBytes || work > maxShareWork; full && halfFull {
			return false // no single command is the reason
		} else if full || d.irregular || d.Err() != nil || lost {
			result.Unfit = uint32(i + 1)
			return false
		}
		outputs, halfFull = out.Append(outputs), bytes > s.MaxBytes/2 || work > maxShareWork/2
	}
	result.Outputs = outputs
	return true
}

// spanningKeys returns the hashes of the keys of the commands that span several keys, or nil if there are no other commands. All commands on
// these keys get the time of the batch. Otherwise the time of a key could run back.
func spanningKeys(commands []txn.Shared) map[uint32]bool {
	if !slices.ContainsFunc(commands, func(c txn.Shared) bool { return !c.Origin.Spans }) {
		return nil
	}
	keys := map[uint32]bool{}
	for i := range commands {
		if commands[i].Origin.Spans {
			keys[commands[i].Hash] = true
		}
	}
	return keys
}

// errBeyondTablet ends a command in a share that needs more than its own key.
var errBeyondTablet = errors.New("statemachine: only the coordinator has the data of the command")

// noStore stands for the store of tablet 0, which a share cannot use. It implements kv.Reader.
type noStore struct{}

func (noStore) Get([]byte) ([]byte, error)                          { panic(errBeyondTablet) }
func (noStore) Scan(_, _ []byte, _ func(_, _ []byte) bool) error    { panic(errBeyondTablet) }
func (noStore) Descend(_, _ []byte, _ func(_, _ []byte) bool) error { panic(errBeyondTablet) }
