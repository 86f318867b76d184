package statemachine

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

func commands(texts ...string) (all []request.Command) {
	for _, text := range texts {
		var args [][]byte
		for _, word := range strings.Fields(text) {
			args = append(args, []byte(word))
		}
		all = append(all, request.NewCommand(args...))
	}
	return all
}

// An entry may change the reply to a read if it writes one of the keys, or may write any key, as a script does.
func TestEntriesThatMayChangeReplies(t *testing.T) {
	transaction := func(texts ...string) []request.Command {
		var tx eval.Transaction
		for _, c := range commands(texts...) {
			tx.Commands = append(tx.Commands, eval.Command{Args: c.Args})
		}
		return []request.Command{request.NewCommand(tx.Encode(true)...)}
	}
	for i, c := range []struct {
		read  string
		kind  Kind
		write []request.Command
		want  bool
	}{
		{"GET a", Write, commands("SET a 1"), true},
		{"GET a", Write, commands("SET b 1", "SET c 1"), false},
		{"GET a", Write, commands("SET b 1", "DEL c a"), true},
		{"MGET b a", Write, commands("SET a 1"), true},
		{"GET a", Write, commands("SORT b STORE a"), true},
		{"GET a", Write, commands("EVAL script 1 b"), true},
		{"GET a", Write, commands("FLUSHDB"), true},
		{"GET a", Write, transaction("SET b 1"), false},
		{"GET a", Write, transaction("SET b 1", "SET a 1"), true},
		{"GET a", Write, transaction("EVAL script 1 b"), true},
		{"SORT_RO a BY b*", Write, commands("SET b1 1"), true},
		{"GET a", Expiry, []request.Command{{Args: [][]byte{[]byte("b"), []byte("a")}}}, true},
		{"GET a", Expiry, []request.Command{{Args: [][]byte{[]byte("b")}}}, false},
		{"GET a", SetTime, nil, true},
		{"GET a", Split, (&SplitOrder{}).Commands(), true},
		{"GET a", CrossSlot, nil, false},
	} {
		set, buffer := NewReadSet(commands(c.read)), CommandBuffer{}
		if got := set.MayChange((&Entry{Kind: c.kind, Commands: c.write}).Encode(), &buffer); got != c.want {
			t.Errorf("case %d, %s: %t", i, c.read, got)
		}
	}
	set, buffer := NewReadSet(commands("GET a")), CommandBuffer{}
	if set.MayChange(nil, &buffer) {
		t.Error("the first entry of a term changes no reply")
	}
	if !set.MayChange([]byte{1, 2, 3}, &buffer) {
		t.Error("a damaged entry may change any reply")
	}
}
