package command_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/watch"
)

// scopeView is a View that notes which records a command reads or changes.
type scopeView struct {
	*memview.View
	keys map[string]bool
	wide bool // the command has used more than single records
}

func (v *scopeView) Select(database uint8) {
	v.wide = v.wide || v.Selected() != database
	v.View.Select(database)
}

func (v *scopeView) Get(key []byte) (record.Record, bool) {
	v.keys[string(key)] = true
	return v.View.Get(key)
}

func (v *scopeView) Version(key []byte) uint64 {
	v.keys[string(key)] = true
	return v.View.Version(key)
}

func (v *scopeView) Inspect(key []byte, _ watch.Query) (watch.Finding, bool) {
	v.keys[string(key)] = true
	return watch.Finding{}, true
}

func (v *scopeView) Put(key []byte, r record.Record) {
	v.keys[string(key)] = true
	v.View.Put(key, r)
}

func (v *scopeView) Delete(key []byte) {
	v.keys[string(key)] = true
	v.View.Delete(key)
}

func (v *scopeView) Scan(s uint16, hash uint64, fn func(uint16, uint64, []byte, record.Record) bool) {
	v.wide = true
	v.View.Scan(s, hash, fn)
}

func (v *scopeView) Len() int64 {
	v.wide = true
	return v.View.Len()
}

func (v *scopeView) Clear() {
	v.wide = true
	v.View.Clear()
}

// scopeOf evaluates a command and returns the scope that it has used.
func scopeOf(t *testing.T, view *memview.View, args [][]byte) eval.Scope {
	t.Helper()
	v := &scopeView{View: view, keys: map[string]bool{}}
	evaluate(v, args, nil)
	if v.wide || len(v.keys) > 1 {
		return eval.SeveralRecords
	}
	first, _, _ := command.Resolve(args).KeyRange(args)
	for key := range v.keys {
		if key != string(args[first]) && command.Resolve(args).Scope == eval.SeveralRecords {
			return eval.SeveralRecords
		}
		if key != string(args[first]) {
			t.Errorf("%s uses the record of %q, which is not its first key", gen.Format(args), key)
		}
	}
	return eval.OneRecord
}

// The code around the evaluation relies on the scope: for a command on one record, for example, a retry may be answered
// with the stored record instead of a stored reply. A command that declares one record and uses two fails here.
func TestCommandsKeepToTheirScope(t *testing.T) {
	used := map[*eval.Spec]eval.Scope{}
	note := func(s *eval.Spec, view *memview.View, args [][]byte) {
		if used[s] = max(used[s], scopeOf(t, view, args)); used[s] > s.Scope {
			t.Fatalf("%s uses more than one record, which is its scope", gen.Format(args))
		}
	}
	for _, s := range everything() {
		if s.Eval == nil || s.Flags&eval.Nested != 0 || s.IsScript() { // may use any records
			continue
		}
		for extra := range 5 {
			args := words(strings.ReplaceAll(s.FullName(), "|", " "))
			for len(args) < max(s.Arity, -s.Arity)+extra {
				args = append(args, []byte{'1'})
			}
			first, last, step := s.KeyRange(args)
			for i := first; i <= last; i += step {
				args[i] = []byte{'k', byte('0' + i)}
			}
			note(s, &memview.View{Time: 1000, Max: 4096}, args)
		}
	}
	for _, group := range allGroups {
		commands, view := gen.New(gen.Config{Seed: 1, Now: 1_000_000, MaxValue: 4096, Group: group}), &memview.View{Time: 1_000_000, Max: 4096}
		for range 20_000 {
			args := commands.Next()
			if s := command.Resolve(args); s != nil && s.Eval != nil && !s.IsScript() {
				note(s, view, args)
			}
		}
	}
	for s, scope := range used {
		if scope != s.Scope {
			t.Errorf("%s declares scope %d and uses scope %d", s.FullName(), s.Scope, scope)
		}
	}
}
