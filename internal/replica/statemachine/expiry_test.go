package statemachine

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"pgregory.net/rapid"
)

// sweep deletes all expired keys as a leader does, and returns their number.
func (p *part) sweep(t rapid.TB, now int64) (n int) {
	p.flush()
	s := p.applier.Expiries()
	for calls := 0; ; calls++ {
		next, ok := s.Next()
		if !ok || next > now {
			return n
		}
		if calls > 2*slot.Count {
			t.Fatal("the search for expired keys does not end")
		}
		r := ReadContext{State: p.store, Time: now, Databases: p.state.Databases, Sizes: &p.state.Sizes}
		keys, err := p.applier.FindExpired(&r, 3)
		if err != nil {
			t.Fatal(err)
		}
		n += p.apply(Entry{Kind: Expiry, Time: now, TimeSets: p.state.TimeSets, Commands: keys}).Expired
		p.flush()
	}
}

// A leader finds all expired keys of all databases, whether it has seen their writes or has just been elected. It would
// otherwise keep them for ever, and count them.
func TestExpiredKeysAreFound(t *testing.T) {
	short.AllCases(t)
	found := 0
	rapid.Check(t, func(t *rapid.T) {
		p, now := newPart(t), int64(someTime)
		for number := range uint64(rapid.IntRange(1, 60).Draw(t, "steps")) {
			now += int64(rapid.IntRange(0, 5).Draw(t, "passes"))
			c := words("SET", fmt.Sprint(rapid.IntRange(0, 20).Draw(t, "key")), "v", "PX", fmt.Sprint(rapid.IntRange(1, 20).Draw(t, "life")))
			switch rapid.IntRange(0, 9).Draw(t, "step") {
			case 0:
				c = words("_clear")
			case 1:
				c = words("_swap", "0", "1")
			case 2:
				p.applier.Expiries().Forget() // a new leader
			case 3:
				c = words("PERSIST", string(c.Args[1]))
			case 4:
				found += p.sweep(t, now)
				p.mustHaveExpired(t, now)
			}
			c.Database = rapid.Uint8Range(0, 2).Draw(t, "database")
			p.apply(Entry{Kind: Write, ID: RequestID{Number: number}, Time: now, Commands: []request.Command{c}})
		}
		found += p.sweep(t, now)
		p.mustHaveExpired(t, now)
	})
	if found < 100 {
		t.Errorf("%d keys expired: the test checks too little", found)
	}
}

// A script deletes all keys and is then stopped, so that they are there again. They must still expire.
func TestKeysExpireAfterAnUndoneDeletion(t *testing.T) {
	p := newPart(t)
	for number, c := range []request.Command{
		words("SET", "a", "v", "PX", "10"), words("EVAL", "redis.call('flushall') while true do redis.call('get', 'a') end", "0"),
	} {
		p.apply(Entry{Kind: Write, ID: RequestID{Number: uint64(number)}, Time: someTime, Commands: []request.Command{c}})
	}
	if n := p.sweep(t, someTime+20); n != 1 {
		t.Errorf("%d keys expired, want 1", n)
	}
}

// mustHaveExpired fails if the store has an expired key, or an entry of the expiry index without its key.
func (p *part) mustHaveExpired(t *rapid.T, now int64) {
	expiring := 0
	err := p.store.Scan([]byte{byte(record.Head)}, []byte{byte(record.Element)}, func(k, v []byte) bool {
		r, err := record.Decode(k, v)
		if err != nil || r.Expired(now) {
			t.Fatalf("%q has expired at %d, %v", k, r.ExpireAt, err)
		}
		if r.ExpireAt != 0 {
			expiring++
		}
		return true
	})
	if err == nil {
		err = p.store.Scan([]byte{byte(record.Expiry)}, []byte{byte(record.Deletion)}, func(_, _ []byte) bool { expiring--; return true })
	}
	if err != nil || expiring != 0 {
		t.Fatalf("%d more keys than entries in the expiry index, %v", expiring, err)
	}
}

// One entry deletes a limited number of expired fields, and says that there are more. A read names each hash once. Otherwise the
// fields that expire at midnight would stop all replicas, or need an entry that is too large for the log.
func TestFieldsExpireInPortions(t *testing.T) {
	const hashes, fields = 20, expiredParts + 1
	p := newPart(t)
	var read []request.Command
	for i := range hashes {
		c := []string{"HSETEX", fmt.Sprint("h", i), "PX", "10", "FIELDS", fmt.Sprint(fields)}
		for f := range fields {
			c = append(c, fmt.Sprint(f), "v")
		}
		p.apply(Entry{Kind: Write, ID: RequestID{Number: uint64(i)}, Time: someTime, Commands: []request.Command{words(c...)}})
		p.flush()
		read = append(read, words("HGETALL", fmt.Sprint("h", i)))
	}
	r := ReadContext{State: p.store, Time: someTime + 10}
	_, expired := p.machine.(*Data).Read(&r, read, nil)
	if expired.Len() != hashes {
		t.Fatalf("a read of %d hashes names %d", hashes, expired.Len())
	}
	for entries := 1; ; entries++ {
		result := p.apply(Entry{Kind: Expiry, Time: someTime + 10, Commands: expired})
		if n := len(p.applier.tx.ops); n > 200_000 {
			t.Errorf("%d changes in one entry", n)
		}
		p.flush()
		if !result.MoreExpired {
			if p.state.Keys.Total() != 0 || entries < 3 {
				t.Errorf("%d hashes are left after %d entries", p.state.Keys.Total(), entries)
			}
			return
		}
	}
}
