package feed_test

import (
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/serving/feed"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// The tablets of a cluster with four. The cursor begins without the last one, which a split of the third creates.
const a, b, c, d = 0, 4096, 8192, 12288

// cluster holds records that a test has made up.
type cluster struct {
	*memstore.Store
	t      *testing.T
	states map[uint32]*backlog.State
	index  uint64
	cursor history.Cursor
	// afterRound is called once, after the next round of requests.
	afterRound func()
	// down has the tablets without a majority.
	down map[uint32]bool
	// rounds and fetched count the rounds of the latest call, and the bytes of their answers.
	rounds, fetched int
}

func (k *cluster) change(op kv.Op) {
	_, err := k.Apply(&kv.Write{State: []kv.Op{op}}, false)
	must(k.t, err)
}

func (k *cluster) Set(key, value []byte) { k.change(kv.Op{Kind: kv.Set, Key: key, Value: value}) }

func (k *cluster) DeleteRange(lower, upper []byte) {
	k.change(kv.Op{Kind: kv.DeleteRange, Key: lower, Value: upper})
}

func (k *cluster) entry(tablet uint32, time int64, layout uint64) *backlog.Entry {
	k.index++
	return &backlog.Entry{Tx: k, Slots: slot.Uniform(4).Range(tablet), Index: k.index, Time: time, Layout: layout}
}

func newCluster(t *testing.T) *cluster {
	k := &cluster{Store: memstore.New(), t: t, states: map[uint32]*backlog.State{}, cursor: history.Cursor{History: 7}}
	for _, tablet := range []uint32{a, b, c} {
		k.states[tablet] = new(backlog.State)
		k.states[tablet].Adopt(k.entry(tablet, 0, 0), backlog.Settings{ID: 7})
		k.cursor.Tablets = append(k.cursor.Tablets, history.Position{Tablet: tablet, Index: k.index})
	}
	return k
}

// add adds a record whose command has a name and no arguments.
func (k *cluster) add(tablet uint32, time int64, layout uint64, kind backlog.Kind, name string, others ...uint32) {
	r := backlog.Record{Kind: kind, Tablets: others, Batch: txn.ID{Term: 1, Serial: 1}}
	if name != "" {
		r.Commands = history.BeginCommand(nil, 0, name, 0)
	}
	k.states[tablet].Add(k.entry(tablet, time, layout), r)
}

// addLarge adds a record whose command has an argument of some size.
func (k *cluster) addLarge(tablet uint32, time int64, name string, size int) {
	commands := codec.AppendBlob(history.BeginCommand(nil, 0, name, 1), make([]byte, size))
	k.states[tablet].Add(k.entry(tablet, time, 0), backlog.Record{Kind: backlog.Changes, Commands: commands})
}

func (k *cluster) read() (history.Reply, error) {
	r := feed.New(k.cursor, nil)
	k.rounds, k.fetched = 0, 0
	for reads := r.Requests(slot.Uniform(4)); len(reads) > 0; reads = r.Requests(slot.Uniform(4)) {
		k.rounds++
		for _, q := range reads {
			reply, err := backlog.Answer(k.Store, uint16(q.Tablet), 1000, q.Commands[0].Args[1], nil)
			must(k.t, err)
			if k.down[q.Tablet] {
				reply = []byte("-CLUSTERDOWN no majority\r\n")
			}
			q.Replies, k.fetched = [][]byte{reply}, k.fetched+len(reply)
		}
		if fn := k.afterRound; fn != nil {
			k.afterRound = nil
			fn()
		}
		r.Ended(reads)
	}
	k.cursor = r.Cursor()
	return r.Reply()
}

// want reads until a reply is empty or fails, and returns all transactions in one.
func (k *cluster) want(commands string) history.Reply {
	k.t.Helper()
	reply, err := k.read()
	for next := reply; len(next.Transactions) > 0; {
		next, _ = k.read() // the caller meets an error again
		reply.Transactions = append(reply.Transactions, next.Transactions...)
	}
	if got := names(reply); err != nil || got != commands {
		k.t.Fatalf("the feed has %q, want %q; %v", got, commands, err)
	}
	return reply
}

// A batch must follow the earlier writes of each of its tablets, and precede the later ones.
func TestABatchWaitsForAllItsTablets(t *testing.T) {
	k := newCluster(t)
	k.add(a, 10, 0, backlog.Carrier, "batch", b)
	k.add(a, 11, 0, backlog.Changes, "after")
	k.add(c, 12, 0, backlog.Changes, "other")
	if until := k.want("OTHER").Until; until > 10 {
		t.Errorf("the feed claims to be complete until %d", until)
	}
	k.add(b, 13, 0, backlog.Changes, "before")
	k.add(b, 14, 0, backlog.Part, "", a)
	if reply := k.want("BEFORE; BATCH; AFTER"); reply.Transactions[1].Time != 10 || reply.Until != 1000 {
		t.Errorf("the reply is %+v", reply)
	}
	k.want("")
}

// A tablet without a majority finishes a batch late. The batch and the writes behind it keep their place in time, so a restore finds them.
func TestABatchThatOneTabletFinishesLate(t *testing.T) {
	k := newCluster(t)
	k.add(a, 10, 0, backlog.Part, "", b)
	k.add(a, 11, 0, backlog.Changes, "after")
	k.add(c, 500, 0, backlog.Changes, "other")
	k.add(b, 900, 0, backlog.Carrier, "batch", a)
	if reply := k.want("BATCH; AFTER; OTHER"); reply.Transactions[0].Time != 10 {
		t.Errorf("the reply is %+v", reply)
	}
}

// The writes of a key keep their order through a split, also with a clock that is behind.
func TestANewTabletFollowsItsSplit(t *testing.T) {
	k := newCluster(t)
	k.add(c, 20, 0, backlog.Changes, "first")
	upper := k.states[c].Split(k.entry(c, 21, 0), d)
	k.states[d] = &upper
	k.add(d, 5, 0, backlog.Changes, "second")
	k.add(d, 6, 0, backlog.Part, "", a)
	k.add(a, 7, 0, backlog.Carrier, "batch", d)
	k.want("FIRST; SECOND; BATCH")
}

// A key that is deleted in its old slot and then set in the new one must exist in the end, whatever the clocks say. A batch whose
// tablets have different layouts must not stop the feed.
func TestTheOldLayoutComesFirst(t *testing.T) {
	k := newCluster(t)
	k.add(a, 20, 1, backlog.Changes, "deleted")
	k.add(b, 10, 2, backlog.Changes, "set")
	k.add(a, 21, 1, backlog.Carrier, "batch", b)
	k.add(b, 11, 2, backlog.Part, "", a)
	k.want("DELETED; SET; BATCH")
}

// Two tablets answer at different moments. The later answer may have a write that followed one which the earlier answer lacks.
func TestARecordWaitsUntilTheOthersWereAskedAgain(t *testing.T) {
	k := newCluster(t)
	k.add(b, 11, 0, backlog.Changes, "effect")
	k.afterRound = func() { k.add(a, 10, 0, backlog.Changes, "cause") }
	k.want("CAUSE; EFFECT")
}

// A restore to a moment before a gap needs all changes up to it.
func TestAGapComesAfterTheChangesBeforeIt(t *testing.T) {
	k := newCluster(t)
	k.add(a, 10, 0, backlog.Changes, "before")
	k.add(b, 11, 0, backlog.Lost, "")
	k.add(a, 12, 0, backlog.Changes, "after")
	k.want("BEFORE")
	if _, err := k.read(); err == nil || !history.IsGap(err.Error()) {
		t.Errorf("the feed passes a gap: %v", err)
	}
}

// A reader that is behind in many tablets must not bring a large value of each to its node, in each call.
func TestLargeRecordsAreFetchedInTheirTurn(t *testing.T) {
	const size = 2 << 20
	k := newCluster(t)
	k.add(a, 9, 0, backlog.Changes, "small")
	k.addLarge(b, 10, "first", size)
	k.addLarge(a, 11, "second", size)
	k.addLarge(c, 12, "third", size)
	k.addLarge(c, 13, "fourth", size)
	for _, want := range []string{"FIRST", "SECOND", "THIRD", "FOURTH"} {
		reply, err := k.read()
		if err != nil || len(reply.Transactions) == 0 {
			t.Fatalf("%s is missing: %v", want, err)
		}
		args := reply.Transactions[len(reply.Transactions)-1].Commands[0].Args
		if string(args[0]) != want || len(args[1]) != size || k.fetched > size+1000 {
			t.Fatalf("the reply ends with %s of %d bytes, want %s; the call has fetched %d", args[0], len(args[1]), want, k.fetched)
		}
	}
	k.want("")
}

// Each round is a linearizable read in every tablet, and BLOCK repeats the call. A reader that only lags still gets full replies.
func TestAWaitingBatchEndsTheCall(t *testing.T) {
	const records, size = 300, 10 << 10
	k := newCluster(t)
	k.add(a, 10, 0, backlog.Carrier, "batch", b)
	for range records {
		k.addLarge(a, 11, "after", size)
	}
	if k.want(""); k.rounds > 2 {
		t.Errorf("the call has asked the tablets %d times", k.rounds)
	}
	k.add(b, 10, 0, backlog.Part, "", a)
	if reply, err := k.read(); err != nil || len(reply.Transactions) < 2<<20/(size+100) {
		t.Errorf("the reply has only %d transactions: %v", len(reply.Transactions), err)
	}
}

// A call may end before the new tablet of a split has answered.
func TestUntilSurvivesASplit(t *testing.T) {
	k := newCluster(t)
	k.states[c].Split(k.entry(c, 21, 0), d)
	k.down = map[uint32]bool{d: true}
	if reply, err := k.read(); err != nil || reply.Until != 21 || len(k.cursor.Tablets) != 4 {
		t.Errorf("the reply is %+v, %v", reply, err)
	}
}

func FuzzParsePage(f *testing.F) {
	f.Add([]byte("$2\r\n\x01\x00\r\n"))
	f.Fuzz(func(t *testing.T, reply []byte) {
		if p, err := backlog.ParsePage(reply); err == nil && p.More && len(p.Records) == 0 {
			t.Error("a reader would ask for this page for ever")
		}
	})
}
