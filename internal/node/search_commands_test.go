package node

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// searchCluster is a cluster without keys and indexes.
type searchCluster struct {
	// addrs are those for clients, and masters those for cluster clients.
	addrs, masters []string
}

// at returns a client of a node. Any number names one.
func (s searchCluster) at(t *testing.T, node int) *console {
	return dialConsole(t, s.addrs[node%len(s.addrs)])
}

// Search works together with the other commands: on one tablet, and on 16 tablets of three nodes, where the coordinator takes part.
func TestSearchAmongOtherCommands(t *testing.T) {
	t.Parallel()
	for _, size := range []struct{ nodes, tablets int }{{1, 1}, {3, 16}} {
		t.Run(fmt.Sprint(size.tablets, " tablets"), func(t *testing.T) {
			var s searchCluster
			first := newMachine(t)
			for i := range size.nodes {
				m, how := first, "--init"
				if i > 0 {
					m, how = newMachine(t), "--join="+first.peer
				}
				s.addrs, s.masters = append(s.addrs, m.addr), append(s.masters, freeAddr(t))
				m.start(how, "--cluster-addr", s.masters[i], "--tablets", fmt.Sprint(size.tablets), "--request-timeout", eventTimeout.String())
			}
			first.healthy(size.nodes)
			for _, story := range []struct {
				name string
				run  func(*testing.T, searchCluster)
			}{
				{"definitions", searchDefinitions},
				{"transactions", searchInTransactions},
				{"pause", searchDuringAPause},
				{"scripts", searchInScripts},
				{"users", searchOfUsers},
				{"changes of users", searchChangesOfUsers},
				{"cursors", searchWithCursors},
				{"DD", searchDropsDocuments},
				{"FILTER", searchWithAFilter},
				{"databases", searchInDatabases},
				{"cluster clients", searchOfClusterClients},
			} {
				t.Run(story.name, func(t *testing.T) {
					story.run(t, s)
					s.at(t, 0).story("FLUSHALL => OK\nFT._LIST => []")
				})
			}
		})
	}
}

// Libraries look for the module and for their index before they create it. Every node knows of a change as soon as one has confirmed it.
func searchDefinitions(t *testing.T, s searchCluster) {
	a, b := s.at(t, 1), s.at(t, 2)
	a.story(`
		MODULE LIST => ...[name search ver ...
		INFO modules => ...module:name=search,...
		COMMAND INFO ft.search => [[ft.search -3 [readonly...@search...`)
	for range 10 {
		a.story(`FT.CREATE i SCHEMA n NUMERIC => OK`)
		b.story(`
			FT.CREATE i SCHEMA t TEXT => Index already exists
			FT._LIST => [i]
			FT.DROPINDEX i => OK`)
		a.story(`
			FT._LIST => []
			FT.INFO i => Unknown index name: Index not found`)
		a, b = b, a
	}
}

// The pipeline of redis-py is a transaction. Its searches follow the commit, so an order in which a client could tell is refused.
func searchInTransactions(t *testing.T, s searchCluster) {
	c := s.at(t, 1)
	c.story(`
		MULTI => OK
		HSET k:a n 1 => QUEUED
		FT.CREATE i PREFIX 1 k: SCHEMA n NUMERIC => QUEUED
		FT.CREATE i SCHEMA t TEXT => QUEUED
		HSET k:b n 2 => QUEUED
		FT._LIST => QUEUED
		FT.SEARCH i * SORTBY n => QUEUED
		HGET k:a n => QUEUED
		FT.AGGREGATE i * GROUPBY 0 REDUCE SUM 1 @n AS sum => QUEUED
		FT.SEARCH missing * => QUEUED
		EXEC => [1 OK Index already exists 1 [i] [2 k:a [n 1] k:b [n 2]] 1 [1 [sum 3]] ...no such index...]`)
	for _, write := range []string{"DEL k:a", "FLUSHALL", "FT.DROPINDEX i", "EVAL return(1) 0"} {
		c.story(`
			MULTI => OK
			HSET k:c n 3 => QUEUED
			FT.INFO i => QUEUED
			` + write + ` => ERR in a transaction, searches are executed after all writes...
			EXEC => EXECABORT...`)
	}
	for _, later := range []string{"EXISTS k:a", "DBSIZE", "FT.CREATE j SCHEMA n NUMERIC"} {
		c.story(`
			MULTI => OK
			FT.DROPINDEX i DD => QUEUED
			` + later + ` => ERR in a transaction, FT.DROPINDEX with DD is executed last...
			EXEC => EXECABORT...`)
	}
	c.story(`WATCH k:a => OK`)
	s.at(t, 2).story(`HSET k:a n 4 => 0`)
	c.story(`
		MULTI => OK
		FT.SEARCH i * => QUEUED
		FT.DROPINDEX i DD => QUEUED
		EXEC => (nil)

		MULTI => OK
		HSET k:c n 3 => QUEUED
		FT.SEARCH i * NOCONTENT SORTBY n => QUEUED
		FT.DROPINDEX i DD => QUEUED
		PING => QUEUED
		EXEC => [1 [3 k:b k:c k:a] OK PONG]
		DBSIZE => 0`)
}

// An operator pauses the writes before a switch to a standby. DD is a write that the session executes, also in a transaction.
func searchDuringAPause(t *testing.T, s searchCluster) {
	c := s.at(t, 0)
	c.story(`
		FT.CREATE i SCHEMA n NUMERIC => OK
		HSET k n 1 => 1
		ACL SETUSER careful on >secret +@all -@dangerous ~* => OK
		ACL DRYRUN careful FT.DROPINDEX i DD => ...no permissions...
		ACL DELUSER careful => 1
		MULTI => OK
		FT.DROPINDEX i DD => QUEUED`)
	const pause = 200 * time.Millisecond
	begun := time.Now()
	s.at(t, 0).story(fmt.Sprintf("CLIENT PAUSE %d WRITE => OK", pause.Milliseconds()))
	c.story(`EXEC => [OK]`)
	if time.Since(begun) < pause {
		t.Error("the documents were deleted during the pause")
	}
}

// Replicas evaluate scripts, and their indexes may differ.
func searchInScripts(t *testing.T, s searchCluster) {
	c := s.at(t, 0)
	c.story(`FT.CREATE i SCHEMA n NUMERIC => OK`)
	for _, command := range []string{
		"FT.SEARCH i *", "FT.AGGREGATE i *", "FT.HYBRID i SEARCH * VSIM @v v", "FT.ALIASLIST i",
		"FT.INFO i", "FT._LIST", "FT.CURSOR READ i 1", "FT.DROPINDEX i", "FT.CREATE j SCHEMA n TAG",
	} {
		c.story(`EVAL return(redis.call(unpack(ARGV))) 0 ` + command + ` => ERR ...not allowed from script...`)
	}
	c.story(`
		EVAL return(redis.call('HSET',KEYS[1],'n',1)) 1 k => 1
		FT.SEARCH i * => [1 k [n 1]]`)
}

// An index must not show a user the keys of others, nor let it delete them.
func searchOfUsers(t *testing.T, s searchCluster) {
	admin := s.at(t, 0)
	admin.story(`
		FT.CREATE own PREFIX 1 a:x: SCHEMA n NUMERIC kind TAG => OK
		FT.CREATE shared PREFIX 2 a: b: SCHEMA n NUMERIC => OK
		FT.CREATE wider PREFIX 1 a SCHEMA n NUMERIC => OK
		FT.CREATE all SCHEMA n NUMERIC => OK
		FT.ALIASADD alias all => OK
		HSET a:x:1 n 1 kind Toy => 2
		HSET b:1 n 2 => 1
		ACL SETUSER ada on >secret +@search +@transaction ~a:* %R~b:* => OK
		ACL SETUSER writer on >secret +@search %W~* => OK
		ACL SETUSER plain on >secret +@all -@search ~* => OK
		ACL SETUSER elsewhere on >secret +@all ~* db=1 => OK`)
	c := s.at(t, 0)
	c.story(`
		AUTH ada secret => OK
		FT.SEARCH own * => [1 a:x:1 [n 1 kind Toy]]
		FT.AGGREGATE shared * GROUPBY 0 REDUCE SUM 1 @n AS sum => [1 [sum 3]]
		FT.INFO shared => ...num_docs 2...
		FT.ALIASLIST own => []
		FT.ALIASLIST all => NOPERM User ada has no permissions to access the '*' key
		FT.HYBRID all SEARCH * VSIM @v $v => NOPERM User ada has no permissions to access the '*' key
		MULTI => OK
		FT.ALIASLIST all => QUEUED
		EXEC => [NOPERM User ada has no permissions to access the '*' key]
		FT.TAGVALS own kind => [toy]
		FT.TAGVALS all n => NOPERM User ada has no permissions to access the '*' key
		FT.SEARCH all * => NOPERM User ada has no permissions to access the '*' key
		FT.AGGREGATE alias * => NOPERM User ada has no permissions to access the '*' key
		FT.INFO wider => NOPERM User ada has no permissions to access the 'a*' key
		MULTI => OK
		FT.SEARCH all * => QUEUED
		EXEC => [NOPERM User ada has no permissions to access the '*' key]
		FT.DROPINDEX shared DD => NOPERM User ada has no permissions to access the 'b:*' key`)
	admin.story(`
		ACL LOG 1 => [[count 1 reason key context toplevel object b:* username ada ...
		ACL LOG => ...reason key context multi object * username ada ...
		DBSIZE => 2`)
	c.story(`
		FT.DROPINDEX own DD => OK
		AUTH writer secret => OK
		FT.SEARCH shared * => NOPERM User writer has no permissions to access the 'a:*' key
		AUTH plain secret => OK
		FT.SEARCH shared * => NOPERM User plain has no permissions to run the 'ft.search' command
		FT.CREATE other SCHEMA n TAG => NOPERM User plain has no permissions to run the 'ft.create' command
		AUTH elsewhere secret => OK
		SELECT 1 => OK
		FT.SEARCH shared * => NOPERM ...database...
		FT.DROPINDEX shared DD => NOPERM ...database...`)
	admin.story(`KEYS * => [b:1]`)
}

// A user must not be able to spoil, hide or drop the index of another one, also through an alias or in a transaction.
func searchChangesOfUsers(t *testing.T, s searchCluster) {
	admin, c := s.at(t, 0), s.at(t, 0)
	admin.story(`
		FT.CREATE bobs PREFIX 1 bob: SCHEMA n NUMERIC => OK
		FT.ALIASADD b bobs => OK
		ACL SETUSER ann on >secret +@all ~ann:* => OK`)
	c.story(`
		AUTH ann secret => OK
		FT.CREATE anns PREFIX 1 ann: SCHEMA n NUMERIC => OK`)
	definitions := admin.do("QUORD.INDEXES").String()
	const refused = "NOPERM User ann has no permissions to access the 'bob:*' key"
	for command, reply := range map[string]string{
		"FT.ALTER bobs SCHEMA ADD m NUMERIC": refused, "FT.ALTER b SCHEMA ADD m NUMERIC": refused, "FT.DROPINDEX bobs": refused, "FT.DROPINDEX b": refused,
		"FT.ALIASADD a bobs": refused, "FT.ALIASUPDATE a bobs": refused, "FT.ALIASUPDATE b anns": refused, "FT.ALIASDEL b": refused,
		"FT.DROPINDEX none": "Unknown Index name", "FT.ALIASDEL bobs": "Alias does not exist", "FT.ALIASADD b anns": "Alias already exists",
	} {
		c.story(command + " => " + reply + "\nMULTI => OK\n" + command + " => QUEUED\nHSET ann:1 n 1 => QUEUED\nEXEC => [" + reply + " ...]")
	}
	if now := admin.do("QUORD.INDEXES").String(); now != definitions {
		t.Errorf("the definitions have changed from %s to %s", definitions, now)
	}
	replies := c.pipeline("HSET ann:2 n 2", "MULTI", "FT.CREATE new PREFIX 1 ann: SCHEMA n NUMERIC", "FT.ALIASADD a new", "FT.ALTER a SCHEMA ADD m TAG",
		"FT.CREATE bobs PREFIX 1 ann: SCHEMA n NUMERIC", "FT.DROPINDEX bobs", "FT.DROPINDEX anns", "FT._LIST", "EXEC")
	if got := shown(replies[len(replies)-1].String()); got != "[OK OK OK Index already exists "+refused+" OK [bobs new]]" {
		t.Errorf("a transaction on the user's own indexes: %s", got)
	}
	admin.story(`ACL LOG 1 => ...reason key context multi object bob:* username ann ...`)

	for _, change := range [][]string{{"ACL SETUSER ann resetkeys ~other:*"}, {"ACL SETUSER ann -ft.aggregate"}, {"ACL DELUSER ann", "ACL SETUSER ann on >secret +@all"}} {
		admin.story(`ACL SETUSER ann +@all ~ann:* => OK`)
		id := string(c.do("FT.AGGREGATE a * LOAD 1 @n WITHCURSOR COUNT 1").Elems[1].Text)
		if admin.pipeline(change...); id == "0" {
			t.Fatal("there is no cursor")
		}
		other := s.at(t, 1)
		eventually(t, "the other node knows the user", func() error { return other.do("AUTH ann secret").Err() })
		other.story(`FT.CURSOR READ a ` + id + ` => Cursor not found...`)
	}
}

// A pool of connections reads a cursor through any node. Only its user may.
func searchWithCursors(t *testing.T, s searchCluster) {
	c := s.at(t, 0)
	c.fill("k:", 5)
	c.story(`
		FT.CREATE i SCHEMA n NUMERIC => OK
		ACL SETUSER other on >secret +@all ~* => OK`)
	open := func(options string) (id string) {
		reply := c.do("FT.AGGREGATE i * LOAD 1 @n SORTBY 1 @n WITHCURSOR COUNT 1 " + options)
		if len(reply.Elems) != 2 || shown(reply.Elems[0].String()) != "[5 [n 0]]" {
			t.Fatalf("the first rows of a cursor: %s", reply)
		}
		return string(reply.Elems[1].Text)
	}
	id := open("")
	for node := range 2 {
		s.at(t, node).story(`
			AUTH other secret => OK
			FT.CURSOR READ i ` + id + ` => Cursor not found...
			FT.CURSOR DEL i ` + id + ` => Cursor does not exist`)
	}
	s.at(t, 1).story(`
		HSET k:1 n 9 => 0
		FT.CURSOR READ i ` + id + ` => [[5 [n 1]] ` + id + `]
		FT.CURSOR READ i ` + id + ` COUNT 2 => [[5 [n 2] [n 3]] ` + id + `]`)
	s.at(t, 2).story(`
		HELLO 3 => ...
		FT.CURSOR READ i ` + id + ` => [[...results [[extra_attributes [n 4] values []]]...] 0]
		FT.CURSOR READ i ` + id + ` => Cursor not found...`)

	id = open("")
	s.at(t, 1).story(`FT.CURSOR DEL i ` + id + ` => OK`)
	c.story(`FT.CURSOR READ i ` + id + ` => Cursor not found...`)

	id = open("MAXIDLE 1")
	eventually(t, "an idle cursor is removed", func() error {
		reply := c.do("FT.CURSOR DEL i " + id)
		if id = open("MAXIDLE 1"); reply.Kind != '-' {
			return errors.New("it was there")
		}
		return nil
	})
}

// DD deletes the documents of its index, and no key that only looks like one.
func searchDropsDocuments(t *testing.T, s searchCluster) {
	c := s.at(t, 1)
	c.fill("a:", 600)
	c.fill("b:", 3)
	c.story(`
		FT.CREATE hashes PREFIX 2 a: b: SCHEMA n NUMERIC => OK
		FT.CREATE documents ON JSON PREFIX 1 [a]* SCHEMA $.n AS n NUMERIC => OK
		FT.ALIASADD alias hashes => OK
		HSET a:unfit n many => 1
		SET a:string 1 => OK
		JSON.SET b:json $ {"n":1} => OK
		HSET c:hash n 1 => 1
		JSON.SET [a]*1 $ {"n":1} => OK
		HSET [a]*hash n 1 => 1
		JSON.SET a:json $ {"n":1} => OK
		COPY a:1 a:1 DB 1 => 1
		FT.DROPINDEX alias DD => OK
		FT.DROPINDEX hashes DD => Unknown Index name
		FT.DROPINDEX documents DD => OK
		FT._LIST => []
		EXISTS a:unfit a:string b:json c:hash [a]*hash a:json => 6
		DBSIZE => 6
		SELECT 1 => OK
		DBSIZE => 1`)
}

// Indexes hold the keys of database 0, whichever a client has selected.
func searchInDatabases(t *testing.T, s searchCluster) {
	s.at(t, 1).story(`
		FT.CREATE i SCHEMA n NUMERIC => OK
		HSET first n 0 => 1
		SELECT 1 => OK
		FT.CREATE j SCHEMA n NUMERIC => Cannot create index on db != 0
		FT.CREATE i SCHEMA n NUMERIC => Cannot create index on db != 0
		HSET second n 1 => 1
		HSET moved n 2 => 1
		MOVE moved 0 => 1
		FT.SEARCH i * SORTBY n => [2 first [n 0] moved [n 2]]
		SWAPDB 0 1 => OK
		FT.SEARCH i * => [1 second [n 1]]
		FLUSHDB => OK
		FT.SEARCH i * => [1 second [n 1]]
		HSET second n 3 => 1
		FT.DROPINDEX i DD => OK
		DBSIZE => 1
		SELECT 0 => OK
		DBSIZE => 0
		FT.CREATE i SCHEMA n NUMERIC => OK
		FLUSHDB => OK
		FT._LIST => []`)
}

// A cluster client sends a search to any master, and FLUSHALL to all of them.
func searchOfClusterClients(t *testing.T, s searchCluster) {
	s.at(t, 0).fill("k:", 100)
	var masters []*console
	for _, addr := range s.masters {
		masters = append(masters, dialConsole(t, addr))
	}
	masters[0].story(`FT.CREATE i SCHEMA n NUMERIC => OK`)
	for _, master := range masters {
		master.story(`
			FT.SEARCH i * NOCONTENT SORTBY n DESC LIMIT 0 2 => [100 k:99 k:98]
			FT.INFO i => ...num_docs 100...`)
	}
	for _, master := range slices.Backward(masters) {
		master.story(`FLUSHALL => OK`)
	}
	s.at(t, 0).story(`FT._LIST => []`)

	s.at(t, 0).fill("k:", 100)
	masters[len(masters)-1].story(`
		FT.CREATE i SCHEMA n NUMERIC => OK
		FT.DROPINDEX i DD => OK`)
	s.at(t, 0).story(`DBSIZE => 0`)
}

// A node builds its indexes again after a restart. A search that comes meanwhile waits, and does not show a part of the documents.
func TestSearchWaitsForTheRebuild(t *testing.T) {
	t.Parallel()
	count := short.Choose(20_000, 5000)
	m := newMachine(t)
	m.start("--init", "--tablets", "2")
	c := dialConsole(t, m.addr)
	c.fill("k:", count)
	c.story(`FT.CREATE i PREFIX 1 k: SCHEMA n NUMERIC => OK`)
	for _, first := range []string{"FT.SEARCH i * LIMIT 0 0 => [%d]", "FT.INFO i => ...num_docs %d ..."} {
		m.stop()
		m.start("--tablets", "2")
		c = dialConsole(t, m.addr)
		c.story("DEL k:" + fmt.Sprint(count-1) + " => 1")
		count--
		c.story(fmt.Sprintf(first, count))
	}
}

// Searches and DD see only the keys that pass the FILTER. FT.HYBRID and FT.ALIASLIST see the earlier commands of their transaction.
func searchWithAFilter(t *testing.T, s searchCluster) {
	c := s.at(t, 1)
	c.fill("a:", 600)
	c.story(`
		FT.CREATE i FILTER @n>=100 SCORE_FIELD n LANGUAGE_FIELD l SCHEMA v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2 => OK
		FT.INFO i => ...filter @n>=100 language_field l score_field n...num_docs 500 ...
		MULTI => OK
		FT.ALIASADD live i => QUEUED
		FT.ALIASLIST i => QUEUED
		HSET a:1 n 100 v a => QUEUED
		HSET a:599 n 0 v b => QUEUED
		FT.HYBRID live SEARCH * VSIM @v b LOAD 1 @__key LIMIT 0 2 => QUEUED
		EXEC => [OK [live] 1 1 [total_results 21 results [[__key a:1] [__key a:598]] warnings [] execution_time ...]]
		FT.ALIASLIST i => [live]
		FT.ALIASLIST live => SEARCH_INDEX_NOT_FOUND Index not found: live
		FT.DROPINDEX i DD => OK
		EXISTS a:0 a:599 => 2
		DBSIZE => 100`)
}
