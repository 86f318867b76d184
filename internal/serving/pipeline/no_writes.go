package pipeline

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
)

// With Rules.NoWrites, a script or a function with the flag no-writes becomes EVALSHA_RO or FCALL_RO at the leader, once the node knows the
// flag. In a plan with writes it stays as it is, because it shares their entry. So does an EVAL that has to store its script.
//
// The flags of a script follow from its SHA1. Those of a function are a guess, because its library can be replaced. If the guess was
// wrong, the tablet has not run the function. The plan then drops the later replies, and sends FCALL after all.

// flagsLast is how long a node goes by one list of the functions.
const flagsLast = 10 * time.Second

// functionFlags knows which functions have the flag no-writes. The zero value is ready for use, by any goroutine.
type functionFlags struct {
	mu       sync.Mutex
	noWrites map[string]bool // by the name in lower case
	askedAt  time.Duration
}

// Ended implements request.Owner for the question.
func (f *functionFlags) Ended(q *request.Request) {
	if q.Failure == nil && len(q.Replies) == 1 {
		f.set(command.FunctionsWithoutWrites(q.Replies[0]))
	}
}

func (f *functionFlags) set(noWrites map[string]bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.noWrites = noWrites
}

// find returns whether a function is known to have the flag, and whether it is time to ask for the list.
func (f *functionFlags) find(name []byte, now time.Duration) (noWrites, ask bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	noWrites, known := f.noWrites[strings.ToLower(string(name))]
	if ask = now >= f.askedAt+flagsLast || !known && now >= f.askedAt+askEvery; ask {
		f.askedAt = now
	}
	return noWrites, ask
}

// onlyReads reports whether a call that counts as a write is known to change nothing.
func (p *Plan) onlyReads(k *call) bool {
	if k.divided != nil || k.coordinated {
		return false
	}
	switch cmd := k.command(); cmd.Spec.Public().Name {
	case "evalsha":
		d, ok := script.ParseDigest(cmd.Args[1])
		if !ok {
			return false
		}
		found, known := p.verdictOn(d, nil)
		return known && found.noWrites // the first call makes the tablet keep the script
	case "fcall":
		f := &p.host.Verdicts().functions
		noWrites, ask := f.find(cmd.Args[1], p.host.Now())
		if ask {
			q := p.about(0, request.NewCommand(command.ReadFunctions([][]byte{[]byte("list")})...))
			q.Owner = f
			p.host.Start(q)
		}
		return noWrites && k.run.request.Copies == 0 // a read forgets them
	}
	return false
}

// makeReads turns the scripts of a complete plan into reads, if it then has no writes. Scripts that wait for each other on many tablets
// stay writes, because the coordinator executes those in one request.
func (p *Plan) makeReads() {
	p.scripts = false
	if !p.rules.NoWrites || p.begun {
		return
	}
	waits := 0
	for i := range p.calls {
		k := &p.calls[i]
		if k.waited {
			waits++
		}
		if waits > maxWaits || k.whole().Spec.IsWrite() && !p.onlyReads(k) {
			return
		}
	}
	for i := range p.calls {
		if k := &p.calls[i]; k.whole().Spec.IsWrite() {
			cmd := &k.run.commands[k.at]
			name := cmd.Spec.Public().Name
			rename(cmd, name+"_ro")
			k.run.request.Level, k.run.request.Copies = request.Level{}, 0
			k.guessed = name == "fcall"
			p.guessing, p.moved = p.guessing || k.guessed, true
		}
	}
}

// rename replaces the command that executes a script by a relative with the same arguments.
func rename(cmd *request.Command, name string) {
	cmd.Args, cmd.Spec = slices.Clone(cmd.Args), command.WithName(cmd.Spec, name)
	cmd.Args[0] = []byte(cmd.Spec.Name)
}

// dropGuess makes the command of a call a write again, if it is a function that has become a read.
func (k *call) dropGuess(cmd *request.Command) {
	if k.guessed {
		k.guessed = false
		rename(cmd, "fcall")
	}
}

// endsWithScript reports whether the last command of a run is a script. Behind a guess there are only scripts, whose replies hold no values
// of the store and so can simply be dropped.
func (r *Run) endsWithScript() bool { return r.commands[len(r.commands)-1].Spec.IsScript() }

// checkGuesses removes the replies of an ended request from the first function on that has lost its flag, and has the rest planned anew.
func (p *Plan) checkGuesses(r *Run) {
	q := &r.request
	for i, reply := range q.Replies {
		if string(reply) != "-"+command.ErrMayWrite+"\r\n" ||
			!slices.ContainsFunc(p.calls, func(k call) bool { return k.guessed && k.place == place{r, len(r.answers) + i} }) {
			continue
		}
		q.Replies, p.moved, p.guessing = q.Replies[:i], true, false
		p.host.Verdicts().functions.set(nil)
		for j := range p.calls {
			if k := &p.calls[j]; k.guessed && k.open() && (k.run != r || k.at >= len(r.answers)+i) {
				k.dropGuess(&k.run.commands[k.at])
			}
		}
		return
	}
}
