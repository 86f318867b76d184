package operator

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/duration"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/cut"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/feed"
)

// The bounds of the time for which history is kept.
const minHistory, maxHistory = time.Second, 30 * 24 * time.Hour

// ParseHistory parses a value of the setting history. It returns 0 for off.
func ParseHistory(value string) (time.Duration, error) {
	if is([]byte(value), "off") {
		return 0, nil
	}
	d, err := duration.Parse(value)
	if err != nil || d < minHistory || d > maxHistory {
		return 0, fmt.Errorf("want %s", historyValues)
	}
	return d, nil
}

const historyValues = "off, or a duration from 1s to 30d, such as 1h"

var keptHistory = clusterSetting{
	name: registry.HistoryParameter, allowed: historyValues,
	valid:  func(value []byte) bool { _, err := ParseHistory(string(value)); return err == nil },
	change: call.setHistory,
}

// setHistory switches history on or off, or changes how long it is kept.
func (c call) setHistory(ctx context.Context, value []byte, dryRun bool) (string, error) {
	d, err := ParseHistory(string(value))
	if err == nil {
		err = c.cfg.Node.Format().Require(format.History, "history")
	}
	stored, effect := "", "off: tablets keep no changes, and all cursors end"
	if d > 0 {
		stored, effect = strconv.FormatInt(d.Milliseconds(), 10), fmt.Sprintf("on: tablets keep their changes for %v", d)
	}
	if err != nil || dryRun {
		return "history would be " + effect, err
	}
	return "history is " + effect, c.cfg.Node.SetParameters(ctx, map[string]string{registry.HistoryParameter: stored})
}

const (
	usageChanges = errSyntax + ": QUORD.CHANGES <cursor | $> [BLOCK milliseconds] [MATCH pattern]"
	// maxBlock bounds BLOCK, because the node does not notice meanwhile that the client has gone.
	maxBlock = time.Minute
	// A call that blocks asks the tablets again after leastPoll, and then twice as late each time, up to maxPoll.
	leastPoll, maxPoll = 5 * time.Millisecond, 100 * time.Millisecond
	// awaitHistory is how long $ waits for tablets that have yet to follow the setting.
	awaitHistory = 3 * time.Second
)

// quordChanges implements QUORD.CHANGES cursor [BLOCK milliseconds] [MATCH pattern] [WITHCAUSES].
func (c call) quordChanges(args [][]byte, out []byte) []byte {
	if err := c.cfg.Node.Format().Require(format.History, "QUORD.CHANGES"); err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	o, problem := parseChanges(args[2:], c.cfg.Node.Format())
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	if string(args[1]) == "$" {
		return c.firstCursor(out)
	}
	cursor, err := history.ParseCursor(string(args[1]))
	if err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	h := c.cfg.NewHost()
	for pause, end := leastPoll, time.Now().Add(o.block); ; {
		r := feed.New(cursor, o.pattern)
		for reads := r.Requests(h.Slots()); len(reads) > 0; reads = r.Requests(h.Slots()) {
			fanout.AskLeaders(h, reads...)
			r.Ended(reads)
		}
		if problem := c.recheck(); problem != "" { // after the read, which may have waited for a leader
			return resp.AppendError(out, problem)
		}
		reply, err := r.Reply()
		left := time.Until(end)
		switch {
		case err != nil:
			return resp.AppendError(out, err.Error())
		case len(reply.Transactions) > 0 || left <= 0:
			return o.appendReply(&reply, out)
		case r.Passed():
			cursor, pause = r.Cursor(), leastPoll
		}
		if !c.pause(min(pause, left)) {
			return o.appendReply(&reply, out)
		}
		pause = min(2*pause, maxPoll)
	}
}

// changesOptions are the options of QUORD.CHANGES.
type changesOptions struct {
	block       time.Duration
	pattern     []byte
	appendReply func(*history.Reply, []byte) []byte
}

// parseChanges parses the options of QUORD.CHANGES in a cluster with a format. problem is the text of an error, or empty.
func parseChanges(words [][]byte, f format.Number) (o changesOptions, problem string) {
	o.appendReply = (*history.Reply).Append
	for len(words) > 0 {
		switch {
		case len(words) > 1 && is(words[0], "block"):
			millis, ok := resp.ParseInt(words[1])
			if !ok || millis < 0 {
				return o, "ERR BLOCK wants a number of milliseconds"
			}
			if o.block, words = maxBlock, words[2:]; millis > 0 {
				o.block = time.Duration(min(millis, maxBlock.Milliseconds())) * time.Millisecond
			}
		case len(words) > 1 && is(words[0], "match"):
			if o.pattern, words = append([]byte{}, words[1]...), words[2:]; len(o.pattern) > eval.MaxPattern {
				return o, eval.PatternTooLong(o.pattern)
			}
		case is(words[0], "withcauses"):
			if err := f.Require(format.CausesOfRemovals, "WITHCAUSES"); err != nil {
				return o, "ERR " + err.Error()
			}
			o.appendReply, words = (*history.Reply).AppendWithCauses, words[1:]
		case f.Has(format.CausesOfRemovals):
			return o, usageChanges + " [WITHCAUSES]"
		default:
			return o, usageChanges
		}
	}
	return o, ""
}

// pause waits for some time. It returns false if the node stops meanwhile.
func (c call) pause(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-c.ctx.Done():
	case <-c.cfg.Stopping.Done():
	}
	return false
}

// firstCursor appends the reply to QUORD.CHANGES $: the cursor of a cut that keeps no snapshots.
func (c call) firstCursor(out []byte) []byte {
	for end := time.Now().Add(awaitHistory); ; {
		if !c.cfg.Node.KeepsHistory(c.ctx) {
			return resp.AppendError(out, "ERR history is off: `quord set history 1h` switches it on")
		}
		moment, err := c.awaitCut(cut.Mark(rand.Uint64()))
		switch {
		case err != nil:
			return c.AppendFailure(out, err)
		case moment.Cursor != "":
			reply := history.Reply{Cursor: moment.Cursor, Until: moment.Tablets[0].TimeMillis}
			for _, t := range moment.Tablets {
				reply.Until = min(reply.Until, t.TimeMillis)
			}
			return reply.Append(out)
		case time.Now().After(end) || !c.pause(2*maxPoll):
			return resp.AppendError(out, "TRYAGAIN some tablets have yet to switch history on")
		}
	}
}
