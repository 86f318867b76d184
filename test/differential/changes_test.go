package differential

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// An import that is repeated makes both servers equal again, whatever has changed on either side, and writes nothing if nothing has
// changed. Most of the keys have several parts. Another Redis plays the cluster, because it counts its writes.
func TestARepeatedImportWritesDifferences(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	from, to := newTestRedis(t), newTestRedis(t)
	do(t, to, "SELECT", "3")
	do(t, to, "SET", "k", "") // sameKeys wants a key in each database
	do(t, from, "SELECT", "3")
	do(t, from, "SET", "k", "")
	do(t, from, "SELECT", "0")
	do(t, to, "SELECT", "0")
	for _, n := range []int{900, 2500} { // the encodings of the elements differ, too
		var members, pairs []string
		for i := range n {
			members, pairs = append(members, fmt.Sprint("m", i)), append(pairs, fmt.Sprint(i), fmt.Sprint("m", i))
		}
		do(t, from, append([]string{"RPUSH", fmt.Sprint("list ", n)}, members...)...)
		do(t, from, append([]string{"SADD", fmt.Sprint("set ", n)}, members...)...)
		do(t, from, append([]string{"HSET", fmt.Sprint("hash ", n)}, pairs...)...)
		do(t, from, append([]string{"ZADD", fmt.Sprint("zset ", n)}, pairs...)...)
	}
	for i := range 2000 {
		do(t, from, "XADD", "stream small", fmt.Sprintf("%d-1", i+1), "f", "v")
		do(t, from, "XADD", "stream large", fmt.Sprintf("%d-1", i+1), "f", strings.Repeat("x", 2500))
	}
	for _, key := range []string{"stream small", "stream large"} {
		do(t, from, "XGROUP", "CREATE", key, "g", "1000-1")
		do(t, from, "XREADGROUP", "GROUP", "g", "busy", "COUNT", "500", "STREAMS", key, ">")
	}
	run := func() (keys int) {
		t.Helper()
		out, errs, code, err := cluster.Run(ctx, "import", "--replace", "--from", "redis://"+from.conn.RemoteAddr().String(), "--addr", to.conn.RemoteAddr().String(), "--json")
		var result struct{ Keys int }
		if err != nil || code != 0 || json.Unmarshal(out, &result) != nil {
			t.Fatalf("import: %v, exit code %d: %s%s", err, code, out, errs)
		}
		return result.Keys
	}
	// The server fails during the first import, which begins again.
	do(t, to, "CLIENT", "PAUSE", "60000", "WRITE")
	broken := make(chan error)
	go func() { broken <- killBlocked(ctx, to) }()
	if n := run(); n != 10 {
		t.Errorf("the first import has copied %d keys", n)
	}
	if err := <-broken; err != nil {
		t.Fatal(err)
	}
	do(t, from, "XADD", "stream large", "*", "f", "v")
	do(t, from, "XTRIM", "stream large", "MAXLEN", "1999")
	before := writes(t, to)
	if n, after := run(), writes(t, to); n != 1 || after-before > 600 { // 500 entries are pending
		t.Errorf("for one entry more and two less, an import counts %d different keys and writes %d times", n, after-before)
	}
	rnd := rand.New(rand.NewPCG(uint64(*seed), 0))
	for round := range 6 {
		for range 1 + rnd.IntN(5) {
			r := []*Redis{from, from, to}[rnd.IntN(3)]
			words := change(rnd)
			if r == to && (words[0] == "RENAME" || string(do(t, to, "EXISTS", words[1])) == ":0\r\n") {
				continue // it would create a key, which stays
			}
			t.Logf("round %d: %q, at the source: %t", round, words, r == from)
			do(t, r, words...)
		}
		run()
		sameKeys(t, from, to)
		do(t, from, "SELECT", "0")
		do(t, to, "SELECT", "0")
		before := writes(t, to)
		if n, after := run(), writes(t, to); n != 0 || after != before+2 { // the set of the copied names loses its expiry, and gets a new one
			t.Fatalf("round %d: without a change, an import counts %d keys as different, and writes %d times", round, n, after-before)
		}
	}

	// A Redis that has lost all its data must not empty the cluster.
	do(t, from, "FLUSHALL")
	if _, errs, code, err := cluster.Run(ctx, "import", "--replace", "--from", "redis://"+from.conn.RemoteAddr().String(), "--addr", to.conn.RemoteAddr().String()); err != nil || code != 1 {
		t.Errorf("import from an empty server: %v, exit code %d: %s", err, code, errs)
	}
	do(t, to, "SELECT", "3")
	if got := string(do(t, to, "EXISTS", "k")); got != ":1\r\n" {
		t.Errorf("after an import from an empty server, EXISTS answers %q", got)
	}
}

// killBlocked closes the connections of all other clients as soon as a write is blocked, and ends the pause of writes.
func killBlocked(ctx context.Context, r *Redis) error {
	for {
		reply, err := r.Do([][]byte{[]byte("INFO"), []byte("clients")})
		if err != nil {
			return err
		}
		if strings.Contains(string(reply), "blocked_clients:1") {
			break
		}
		if err := workload.Sleep(ctx, time.Millisecond); err != nil {
			return err
		}
	}
	_, err1 := r.Do([][]byte{[]byte("CLIENT"), []byte("KILL"), []byte("TYPE"), []byte("normal")})
	_, err2 := r.Do([][]byte{[]byte("CLIENT"), []byte("UNPAUSE")})
	return errors.Join(err1, err2)
}

// change returns a command that may change a key of TestARepeatedImportWritesDifferences. It deletes no pending entries of streams,
// because they are not copied.
func change(rnd *rand.Rand) []string {
	all := []string{
		"HSET hash_% # other", "HDEL hash_% #", "HDEL hash_% #", "SADD set_% #", "SREM set_% m#", "ZADD zset_% 1.5 m#", "ZREM zset_% m#",
		"RPUSH list_% #", "LPOP list_%", "LSET list_% 850 #", "LTRIM list_% 0 800", "EXPIRE hash_% 10000", "PERSIST hash_%", "DEL set_%",
		"RENAME zset_% hash_%", "SET list_% #", "XADD stream_$ * f v", "XDEL stream_$ 1600-1", "XTRIM stream_$ MAXLEN 1900", "XACK stream_$ g #-1",
		"XGROUP SETID stream_$ g #-1", "XGROUP CREATE stream_$ # 0", "EXPIRE stream_$ 10000", "DEL stream_$", "XSETID stream_$ 9999999999999-#",
	}
	values := strings.NewReplacer("_", " ", "#", strconv.Itoa(rnd.IntN(3000)), "%", []string{"900", "2500"}[rnd.IntN(2)], "$", []string{"small", "large"}[rnd.IntN(2)])
	words := strings.Fields(all[rnd.IntN(len(all))])
	for i := range words {
		words[i] = values.Replace(words[i])
	}
	return words
}

// writes returns the number of changes that a server has made.
func writes(t *testing.T, r *Redis) int {
	t.Helper()
	_, after, _ := strings.Cut(string(do(t, r, "INFO", "persistence")), "rdb_changes_since_last_save:")
	text, _, _ := strings.Cut(after, "\r\n")
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
