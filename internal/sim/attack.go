package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// attackKeys is the number of short keys that an attacker writes in one command.
const attackKeys = 200

// attacker is a client that sends the most expensive commands that are allowed. Its replies are not checked, but its
// writes go through the same logs as all others: the replicas must reach the same state, however their turns are
// divided.
type attacker struct {
	w      *World
	chance *rand.Rand
	tag    string
	think  time.Duration
	open   *bool
}

// attack starts attackers. They run as long as the other clients.
func (l *Load) attack(attackers int) {
	for i := range attackers {
		a := &attacker{w: l.w, chance: l.w.generator("attacker %d", i), tag: fmt.Sprintf("{attack%d}", i/2), think: l.think, open: &l.open}
		l.unjudged += attackKeys + 1
		l.w.after(between(a.chance, 0, a.think), a.next)
	}
}

func (a *attacker) next() {
	if !*a.open {
		return
	}
	again := func() { a.w.after(between(a.chance, 0, 2*a.think), a.next) }
	m := a.w.serving(a.chance)
	if m == nil {
		again()
		return
	}
	m.AskAll(func(*Call) { again() }, a.draw())
}

// draw chooses a request: one command, or several that each rewrite a long value.
func (a *attacker) draw() [][]string {
	long := a.tag + "long"
	one := func(args ...string) [][]string { return [][]string{args} }
	switch a.chance.IntN(9) {
	case 0:
		return one("SETRANGE", long, fmt.Sprint(MaxValue-100), "x")
	case 1:
		run := one("SETRANGE", long, fmt.Sprint(MaxValue/2), "x")
		for range 40 {
			run = append(run, []string{"APPEND", long, "y"})
		}
		return run
	case 2:
		return one("SET", long, "z", "NX", "GET")
	case 3:
		return one("GETSET", long, strings.Repeat("g", a.chance.IntN(MaxValue)))
	case 4:
		return one("EXPIRE", long, fmt.Sprint(1+a.chance.IntN(100)))
	case 5:
		return one("GETEX", long)
	case 6:
		return one("_scan", "0", "COUNT", "1000000", "MATCH", "*"+strings.Repeat("?", 20)+"*")
	case 7:
		args := []string{"DEL"}
		for i := range attackKeys {
			args = append(args, fmt.Sprint(a.tag, i))
		}
		return [][]string{args}
	}
	args := []string{"MSET"}
	for i := range attackKeys {
		args = append(args, fmt.Sprint(a.tag, i), "v")
	}
	return [][]string{args}
}
