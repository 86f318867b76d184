package statemachine

import (
	"cmp"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/request"
	"pgregory.net/rapid"
)

// stored returns the whole state of a tablet.
func (p *part) stored() (pairs []string) {
	p.t.Helper()
	for _, bounds := range Ranges(p.tablet, p.machine) {
		err := p.store.Scan(bounds[0], bounds[1], func(k, v []byte) bool {
			pairs = append(pairs, string(k)+": "+string(v))
			return true
		})
		if err != nil {
			p.t.Fatal(err)
		}
	}
	return append(pairs, string(p.state.Append(nil)))
}

// restart continues from the stored state, as after the end of a process.
func (p *part) restart() {
	p.t.Helper()
	p.flush()
	state, err := decodeState(p.state.Append(nil))
	if err != nil {
		p.t.Fatal(err)
	}
	state.raised, state.Swaps = p.state.raised, p.state.Swaps // the head has them in the partition
	p.state = state
	p.resume()
}

// Replicas apply the same entries, but not in the same batches, and one of them may start again at any time. For the commands
// of every group, they give the same replies and store the same bytes, and a read finds the same data as an entry of the log.
func TestReplicasStoreTheSame(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		group := rapid.SampledFrom(gen.Groups()).Draw(t, "group")
		now := int64(someTime)
		commands := gen.New(gen.Config{
			Seed: rapid.Uint64().Draw(t, "seed"), Now: now, MaxValue: 4096, Group: group, Large: rapid.Bool().Draw(t, "large"),
		})
		single, batched := newPart(t), newPart(t)
		for number := range uint64(150) {
			args := commands.Next()
			if spec, _ := command.Check(args, nil); spec == nil || spec.Eval == nil {
				continue
			}
			w := write{number: number, commands: []request.Command{request.NewCommand(args...)}}
			e := w.entry(now)
			e.Seed = number
			var read [][]byte
			if spec := w.commands[0].Spec; !spec.IsWrite() && !strings.HasSuffix(spec.Name, "randmember") && !strings.HasSuffix(spec.Name, "randfield") {
				read, _ = single.machine.Read(&ReadContext{
					State: single.store, Time: now, Seed: number, MaxValue: 1 << 20, Databases: single.state.Databases, Sizes: &single.state.Sizes,
				}, w.commands, nil)
			}
			want, got := single.apply(e), batched.apply(e)
			if !equal(got.Replies, want.Replies) {
				t.Fatalf("%s: %.300q, and in a batch %.300q", gen.Format(args), want.Replies, got.Replies)
			}
			if read != nil && !equal(read, want.Replies) {
				t.Fatalf("%s: %.300q, and a read %.300q", gen.Format(args), want.Replies, read)
			}
			single.flush()
			switch rapid.IntRange(0, 12).Draw(t, "then") {
			case 3:
				batched.restart()
			case 4:
				batched.flush()
			case 5:
				now += 3_600_000
			}
		}
		batched.flush()
		a, b := single.stored(), batched.stored()
		if len(a) != len(b) {
			t.Fatalf("%d pairs are stored, and %d after batches", len(a), len(b))
		}
		for i := range a {
			if a[i] != b[i] {
				t.Fatalf("%.300q is stored, and after batches %.300q", a[i], b[i])
			}
		}
	})
}

// The cache of a client keeps a key until its tablet reports a change. So each command since format 3 has to report each key that it changes.
func TestNewCommandsReportTheirChanges(t *testing.T) {
	const keys = 3
	for _, group := range []string{"", "bloom", "json", gen.SketchGroup, "list", "sorted-set", "geo", "stream"} {
		p, reported, changes := newPart(t), map[string]bool{}, 0
		p.applier.changed = func(c Change) { reported[string(c.Key)] = true }
		commands := gen.New(gen.Config{Seed: 1, Keys: keys, Now: someTime, MaxValue: 4096, Group: group})
		var dumps [keys]string
		for range 600 {
			c := request.NewCommand(commands.Next()...)
			if spec, _ := command.Check(c.Args, nil); spec == nil || spec.Eval == nil || !spec.IsWrite() {
				continue
			}
			clear(reported)
			p.do(c)
			for i, before := range dumps {
				key := gen.Key("", i)
				if dumps[i] = string(p.do(request.NewCommand([]byte("DUMP"), key))[0]); dumps[i] == cmp.Or(before, "_\r\n") {
					continue
				}
				if !reported[string(key)] {
					t.Fatalf("%.200s changes the key %q, and does not report it", gen.Format(c.Args), key)
				}
				changes += int(one(c.Spec.Needs(c.Args) >= format.JSON.Since))
			}
		}
		if changes == 0 {
			t.Errorf("no new command of the group %q has changed a key", group)
		}
	}
}
