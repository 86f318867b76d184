package definitions

import (
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/gather"
	"github.com/quorddb/quord/internal/serving/watching"
)

// FT.DROPINDEX with DD must spare the keys that the index cannot take or that its FILTER rejects, even if a client has changed them a moment
// ago. No log entry reads an index. So DD searches for some documents, and each round watches them, searches for them again, and deletes them
// by transactions.

const (
	// deletedAtOnce is the most documents that one transaction deletes.
	deletedAtOnce = 256
	// transactionsInRound is the number of the transactions that share a search.
	transactionsInRound = 16
	// maxIdleRounds is the number of consecutive rounds without a deletion after which DD gives up.
	maxIdleRounds = 32
	// keysRoom bounds the bytes of the keys that a search finds in all tablets.
	keysRoom = 64 << 20
	// maxFound bounds the number of these keys, unless a round has only one transaction.
	maxFound = 1 << 16
)

// drop deletes the documents of an index. It stops if the definition changes.
type drop struct {
	client     *fanout.Client
	definition *catalog.Definition
	known      gather.Known
	deleted    int64
}

func (f *drop) run() error {
	for {
		most := max(min(transactionsInRound*deletedAtOnce, maxFound/f.client.Slots().Len()), deletedAtOnce)
		keys, err := f.search(most, nil)
		if err != nil {
			return err
		}
		last := len(keys) < most
		if err := f.deleteAll(keys); err != nil || last {
			return err
		}
	}
}

// deleteAll deletes each of some keys once, unless it has ceased to be a document. So a client that writes it again cannot prolong the work.
func (f *drop) deleteAll(keys [][]byte) error {
	atOnce := deletedAtOnce
	for idle := 0; len(keys) > 0; atOnce = max(atOnce/2, 1) { // smaller transactions meet fewer writes
		switch {
		case f.client.Gone():
			return fanout.ErrGone
		case idle == maxIdleRounds:
			return fanout.Refusal("TRYAGAIN the documents of the index keep changing")
		}
		n := min(len(keys), transactionsInRound*atOnce)
		changed, err := f.round(keys[:n], atOnce)
		if err != nil {
			return err
		}
		if idle++; len(changed) < n {
			idle = 0
		}
		keys = slices.Concat(keys[n:], changed)
	}
	return nil
}

// round deletes the documents among some keys, so many in each transaction. It returns the keys of the transactions that have met a write.
func (f *drop) round(keys [][]byte, atOnce int) (changed [][]byte, err error) {
	groups := slices.Collect(slices.Chunk(keys, atOnce))
	watched := make([]watching.Keys, len(groups))
	for i, group := range groups {
		if err := watched[i].Add(f.client, group, func([]byte) error { return nil }); err != nil {
			return nil, err
		}
	}
	confirmed, err := f.search(len(keys), keys)
	if err == nil {
		err = checkUnchanged(f.client.Host, f.definition)
	}
	if err != nil {
		return nil, err
	}
	passes := map[string]bool{}
	for _, key := range confirmed {
		passes[string(key)] = true
	}
	for i, group := range groups {
		group = slices.DeleteFunc(group, func(key []byte) bool { return !passes[string(key)] })
		committed, err := f.unlink(group, &watched[i])
		if err != nil {
			return nil, err
		}
		if !committed {
			changed = append(changed, group...)
		}
	}
	return changed, nil
}

// search returns the keys of the first documents. If among has keys, it looks only for these.
func (f *drop) search(most int, among [][]byte) ([][]byte, error) {
	var args [][]byte
	for _, word := range []string{"ft.search", f.definition.Name, "*", "nocontent", "limit", "0", strconv.Itoa(most)} {
		args = append(args, []byte(word))
	}
	if len(among) > 0 {
		args = append(append(args, []byte("inkeys"), []byte(strconv.Itoa(len(among)))), among...)
	}
	s := gather.Search{
		Known: &f.known, Args: args, Ticket: strconv.FormatUint(f.client.Random(), 16), Room: keysRoom,
		Reserve: func(int) error { return nil }, Allow: func(*schema.Index) error { return nil },
	}
	if err := s.Run(f.client.Host); err != nil {
		return nil, err
	}
	return s.Result.Keys(), nil
}

// unlink deletes some keys, unless a watched one has changed.
func (f *drop) unlink(keys [][]byte, watched *watching.Keys) (committed bool, err error) {
	if len(keys) == 0 {
		return true, nil
	}
	args, slots := append([][]byte{[]byte("unlink")}, keys...), f.client.Slots()
	exec := watching.NewExec(slots, 1)
	exec.Add(command.Lookup(args[0]), 0, args)
	exec.Watch(watched, slots.Layout())
	cmd := request.NewCommand(exec.Args()...)
	cmd.Attempt = f.client.Attempt
	reply, err := fanout.Reply(fanout.AskCoordinator(f.client.Host, cmd))
	if err != nil {
		return false, err
	}
	switch results, _, err := resp.Parse(reply); {
	case err != nil:
		return false, fanout.Malformed(reply)
	case len(results.Elems) == 0:
		return false, nil
	case results.Elems[0].Kind == '-':
		return false, fanout.Refusal(results.Elems[0].Text)
	}
	f.deleted += int64(len(keys))
	return true, nil
}
