package serial

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// state is the model of a group.
type state struct {
	accounts [3]int    // an absent key counts as 0
	pair     [2]string // empty if absent
	// The jobs, with a space before each. A list begins at its left end, and done is sorted by the numbers of the jobs.
	urgent, todo, doing, done string
}

const (
	keysOfGroup = 9
	// credit is how far two accounts together may go below zero.
	credit = 20
)

// withdraw moves an amount from one account to another if a third one covers it. It only reads that one, so a lack of validation
// shows as write skew.
const (
	withdrawFrom = `local n = tonumber(ARGV[1]) ` +
		`if (redis.call('GET', from) or 0) + (redis.call('GET', cover) or 0) - n < -tonumber(ARGV[2]) then return 'no' end ` +
		`return {redis.call('DECRBY', from, n), redis.call('INCRBY', to, n)}`
	withdraw           = `local from, cover, to = unpack(KEYS) ` + withdrawFrom
	withdrawUndeclared = `local from, cover, to = KEYS[1], ARGV[3], ARGV[4] ` + withdrawFrom
	// finish and archive build the names of their keys, like the scripts of job queues.
	finish = `local job = redis.call('RPOP', ARGV[1] .. 'doing') ` +
		`if job then redis.call('ZADD', ARGV[1] .. 'done', job, job) end return job`
	archive = `return redis.call('ZPOPMIN', KEYS[1])[1]`
	lengths = `return {redis.call('LLEN', KEYS[1]), redis.call('LLEN', ARGV[1] .. 'doing'), redis.call('ZCARD', ARGV[1] .. 'done')}`
)

// command returns the words of a line. A word that begins with $ is a key of the group.
func (g *group) command(line string, script ...string) []string {
	words := strings.Fields(line)
	for i, word := range words {
		if name, isKey := strings.CutPrefix(word, "$"); isKey {
			words[i] = g.prefix + name
		}
	}
	return slices.Insert(words, 1, script...)
}

func (g *group) one(line string, script ...string) [][]string {
	return [][]string{g.command(line, script...)}
}

func (g *group) multi(lines ...string) [][]string {
	commands := [][]string{{"MULTI"}}
	for _, line := range lines {
		commands = append(commands, g.command(line))
	}
	return append(commands, []string{"EXEC"})
}

// draw chooses an operation.
func (g *group) draw(r *rand.Rand, multiKey bool) *Op {
	switch n := r.IntN(19); {
	case n < 4:
		return g.drawTransfer(r)
	case n < 9:
		return g.drawPair(r, multiKey)
	case n < 15:
		return g.drawJob(r)
	case n < 18:
		return g.drawReads(r)
	}
	return g.audit()
}

func (g *group) drawTransfer(r *rand.Rand) *Op {
	order, n := r.Perm(3), 1+r.IntN(credit)
	from, cover, to := order[0], order[1], order[2]
	key := func(i int) string { return " $account" + strconv.Itoa(i) + " " }
	amount, limit := strconv.Itoa(n), " "+strconv.Itoa(credit)
	move := func(s *state) string {
		s.accounts[from], s.accounts[to] = s.accounts[from]-n, s.accounts[to]+n
		return Array(strconv.Itoa(s.accounts[from]), strconv.Itoa(s.accounts[to]))
	}
	covered := func(s *state) string {
		if s.accounts[from]+s.accounts[cover]-n < -credit {
			return "no"
		}
		return move(s)
	}
	transfer := g.multi("DECRBY"+key(from)+amount, "INCRBY"+key(to)+amount)
	switch r.IntN(4) {
	case 0:
		return &Op{Commands: transfer, apply: move}
	case 1:
		return &Op{Commands: g.one("EVAL 3"+key(from)+key(cover)+key(to)+amount+limit, withdraw), apply: covered}
	case 2:
		return &Op{Commands: g.one("EVAL 1"+key(from)+amount+limit+key(cover)+key(to), withdrawUndeclared), apply: covered}
	}
	o := &Op{Watch: g.command(key(from) + key(cover)), mayMiss: true}
	o.watched = func(values []string) {
		o.Commands = transfer
		o.apply = func(s *state) string {
			for i, account := range []int{from, cover} {
				if seen, _ := strconv.Atoi(values[i]); seen != s.accounts[account] { // Nil counts as 0
					return Nil
				}
			}
			return move(s)
		}
	}
	return o
}

func (g *group) drawPair(r *rand.Rand, multiKey bool) *Op {
	i, value := r.IntN(2), "v"+strconv.Itoa(len(g.ops))
	this, other := " $pair"+strconv.Itoa(i)+" ", " $pair"+strconv.Itoa(1-i)+" "
	both := this + value + other + value
	count := func(s *state) string { return strconv.Itoa(min(len(s.pair[0]), 1) + min(len(s.pair[1]), 1)) }
	kinds := 4
	if multiKey {
		kinds = 10
	}
	switch r.IntN(kinds) {
	case 0:
		return &Op{Commands: g.one("GET" + this), reads: true, apply: func(s *state) string { return cmp.Or(s.pair[i], Nil) }}
	case 1:
		return &Op{Commands: g.one("GETDEL" + this), apply: func(s *state) (old string) {
			old, s.pair[i] = cmp.Or(s.pair[i], Nil), ""
			return old
		}}
	case 2:
		return &Op{Commands: g.one("SET" + this + value), apply: func(s *state) string { s.pair[i] = value; return "OK" }}
	case 3:
		return &Op{Commands: g.one("MSETNX" + both), apply: func(s *state) string {
			if s.pair != [2]string{} {
				return "0"
			}
			s.pair = [2]string{value, value}
			return "1"
		}}
	case 4, 5:
		return &Op{Commands: g.one("MSET" + both), apply: func(s *state) string { s.pair = [2]string{value, value}; return "OK" }}
	case 6:
		return &Op{Commands: g.one("DEL" + this + other), apply: func(s *state) (n string) {
			n, s.pair = count(s), [2]string{}
			return n
		}}
	case 7:
		return &Op{Commands: g.one("EXISTS" + this + other), reads: true, apply: count}
	}
	return &Op{Commands: g.one("MGET" + this + other), reads: true, apply: func(s *state) string {
		return Array(cmp.Or(s.pair[i], Nil), cmp.Or(s.pair[1-i], Nil))
	}}
}

func (g *group) drawJob(r *rand.Rand) *Op {
	job := strconv.Itoa(len(g.ops))
	switch r.IntN(9) {
	case 0, 1:
		return &Op{Commands: g.one("LPUSH $todo " + job), apply: func(s *state) string { return push(&s.todo, job) }}
	case 2:
		return &Op{Commands: g.one("LPUSH $urgent " + job), apply: func(s *state) string { return push(&s.urgent, job) }}
	case 3, 4:
		return &Op{Commands: g.one("LMOVE $todo $doing RIGHT LEFT"), apply: func(s *state) string {
			taken := pop(&s.todo)
			if taken != Nil {
				push(&s.doing, taken)
			}
			return taken
		}}
	case 5: // it leaves an element to a client that has waited longer
		return &Op{Commands: g.one("BRPOP $urgent $todo 0.005"), mayMiss: true, apply: func(s *state) string {
			switch {
			case s.urgent != "":
				return Array(g.prefix+"urgent", pop(&s.urgent))
			case s.todo != "":
				return Array(g.prefix+"todo", pop(&s.todo))
			}
			return Nil
		}}
	case 6:
		return &Op{Commands: g.one("EVAL 0 $", finish), apply: func(s *state) string {
			taken := pop(&s.doing)
			if taken != Nil {
				done := append(strings.Fields(s.done), taken)
				slices.SortFunc(done, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
				s.done = " " + strings.Join(done, " ")
			}
			return taken
		}}
	case 7:
		return &Op{Commands: g.one("EVAL 1 $done", archive), apply: func(s *state) string {
			if s.done == "" {
				return Nil
			}
			first := strings.Fields(s.done)[0]
			s.done = s.done[1+len(first):]
			return first
		}}
	}
	return &Op{Commands: g.one("EVAL_RO 1 $todo $", lengths), reads: true, apply: func(s *state) string {
		return Array(length(s.todo), length(s.doing), length(s.done))
	}}
}

// drawReads returns a transaction without scripts that reads two to seven keys. The leaders answer it without the coordinator.
func (g *group) drawReads(r *rand.Rand) *Op {
	jobs := func(list string) string { return Array(strings.Fields(list)...) }
	reads := []struct {
		line  string
		reply func(s *state) string
	}{
		{"GET $pair0", func(s *state) string { return cmp.Or(s.pair[0], Nil) }},
		{"GET $pair1", func(s *state) string { return cmp.Or(s.pair[1], Nil) }},
		{"LRANGE $todo 0 -1", func(s *state) string { return jobs(s.todo) }},
		{"LRANGE $doing 0 -1", func(s *state) string { return jobs(s.doing) }},
		{"ZRANGE $done 0 -1", func(s *state) string { return jobs(s.done) }},
		{"LLEN $urgent", func(s *state) string { return length(s.urgent) }},
		{"STRLEN $pair0", func(s *state) string { return strconv.Itoa(len(s.pair[0])) }},
	}
	first := r.IntN(len(reads) - 1) // neighbours change together
	reads = reads[first : first+2+r.IntN(len(reads)-first-1)]
	r.Shuffle(len(reads), func(i, j int) { reads[i], reads[j] = reads[j], reads[i] })
	var lines []string
	for _, read := range reads {
		lines = append(lines, read.line)
	}
	return &Op{Commands: g.multi(lines...), reads: true, apply: func(s *state) string {
		var replies []string
		for _, read := range reads {
			replies = append(replies, read.reply(s))
		}
		return Array(replies...)
	}}
}

// audit returns a transaction that reads all keys.
func (g *group) audit() *Op {
	commands := g.multi("GET $pair0", "GET $pair1", "LRANGE $urgent 0 -1", "LRANGE $todo 0 -1", "LRANGE $doing 0 -1", "ZRANGE $done 0 -1")
	balances := g.command("EVAL_RO 3 $account0 $account1 $account2", `local r = {} for i, key in ipairs(KEYS) do r[i] = (redis.call('GET', key) or 0) + 0 end return r`)
	return &Op{Commands: slices.Insert(commands, 1, balances), reads: true, apply: func(s *state) string {
		jobs := func(list string) string { return Array(strings.Fields(list)...) }
		return Array(Array(strconv.Itoa(s.accounts[0]), strconv.Itoa(s.accounts[1]), strconv.Itoa(s.accounts[2])),
			cmp.Or(s.pair[0], Nil), cmp.Or(s.pair[1], Nil), jobs(s.urgent), jobs(s.todo), jobs(s.doing), jobs(s.done))
	}}
}

func length(list string) string { return strconv.Itoa(strings.Count(list, " ")) }

// push is LPUSH.
func push(list *string, job string) string {
	*list = " " + job + *list
	return length(*list)
}

// pop is RPOP.
func pop(list *string) (job string) {
	i := strings.LastIndexByte(*list, ' ')
	if i < 0 {
		return Nil
	}
	*list, job = (*list)[:i], (*list)[i+1:]
	return job
}
