// Package definitions executes, at the client's node, the commands on the definitions that tablets keep beside their keys: SCRIPT, FUNCTION,
// and the changes of search indexes.
//
// The text of a script lies in its home, the tablet that its SHA1 selects; package pipeline takes it from there to other tablets. All tablets
// have the libraries of functions and the definitions of the indexes. The coordinator changes them in all tablets together, and those of tablet 0
// answer reads.
//
// Concurrency: none. The package is pure.
package definitions

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

func askHome(h fanout.Host, d script.Digest, cmd request.Command) *request.Request {
	return fanout.AskSlot(h, slot.Of(d[:]), cmd)
}

// LoadScript executes SCRIPT LOAD, and returns the SHA1.
func LoadScript(h fanout.Host, text []byte) ([]byte, error) {
	return fanout.Parse(askHome(h, script.DigestOf(text), pipeline.LoadScript(text)), command.ParseText)
}

// ScriptText returns the text of the script with a SHA1, or nil.
func ScriptText(h fanout.Host, name []byte) ([]byte, error) {
	d, ok := script.ParseDigest(name)
	if !ok {
		return nil, nil
	}
	return fanout.Parse(askHome(h, d, pipeline.AskText(d)), command.ParseText)
}

// KnownScripts executes SCRIPT EXISTS. It returns 1 or 0 for each SHA1.
func KnownScripts(h fanout.Host, names [][]byte) ([]int64, error) {
	var positions map[uint32][]int // in names, by home
	ended := fanout.Aim(h, func(slots *slot.Map) (reqs []*request.Request) {
		positions = map[uint32][]int{}
		of := map[uint32]*request.Request{}
		for i, name := range names {
			d, ok := script.ParseDigest(name)
			if !ok {
				continue
			}
			home := pipeline.Home(slots, d)
			if of[home] == nil {
				of[home] = fanout.About(slots.Range(home), false, request.NewCommand(command.KnownScripts()...))
				reqs = append(reqs, of[home])
			}
			cmd := &of[home].Commands[0]
			cmd.Args, positions[home] = append(cmd.Args, []byte(d.String())), append(positions[home], i)
		}
		return reqs
	})
	known := make([]int64, len(names))
	for _, r := range ended {
		asked := positions[r.Tablet]
		answers, err := fanout.Parse(r, func(reply []byte) ([]int64, error) { return command.ParseKnownScripts(reply, len(asked)) })
		if err != nil {
			return nil, err
		}
		for i, at := range asked {
			known[at] = answers[i]
		}
	}
	return known, nil
}

// FlushScripts executes SCRIPT FLUSH.
func FlushScripts(c *fanout.Client) error {
	return fanout.ChangeEach(c, c.Tablets(), request.NewCommand(command.FlushScripts()...), "flushed")
}
