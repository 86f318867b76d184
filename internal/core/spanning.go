package core

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/redis/request"
)

// Commands that span keep a tablet whole. This file keeps the memory of them in the replicas and in the log.

// measureSpanning measures the commands of a tablet. The leader has the log record those that span, also if they leave no trace there:
// reads, waits, MSET and DEL, and those that it has counted as a follower.
func measureSpanning(c *Core, p *tabletState) {
	rules := c.Rules()
	p.use.Measure(c.now.Mono, &p.reads.Lookups().Meter, growth.Rules{Divisible: rules.Coordinator && !rules.Divide, Reading: !rules.OneLook})
	if p.group != nil {
		p.use.Follow(c.now.Mono, p.group.Layout(), p.group.CrossSlot() > 0)
	}
	from := p.use.Forgotten(c.now.Mono)
	if p.led && (p.use.Recent().Spanning > 0 || from != 0) && p.group.RecordCrossSlot(c.now.Mono) {
		c.touch(p)
	}
	if from != 0 && !p.led && p.group != nil {
		c.submit(&request.Request{
			Tablet: p.id, TabletEnd: p.group.Slots().End, Layout: request.AnyLayout, Owner: reminder{},
			Commands: []request.Command{request.NewCommand([]byte(splitCommand), fmt.Append([]byte(splitSpanned), uint64(from)))},
		})
	}
}

// reminder owns a request by which a follower tells its leader of spanning commands. A move has made the log forget them, and the
// leader may be a new replica. The follower repeats it until the log has them again.
type reminder struct{}

// Ended implements request.Owner.
func (reminder) Ended(*request.Request) {}

// takeReminder reports whether the argument of a splitCommand is a reminder, and counts its commands.
func takeReminder(p *tabletState, word string) bool {
	text, ok := strings.CutPrefix(word, splitSpanned)
	if from, err := strconv.ParseUint(text, 10, 64); ok && err == nil {
		p.reads.Lookups().Meter.Several(growth.Joint, growth.Origins(from), 0)
	}
	return ok
}

// hasSpanned reports whether a command of a tablet led here has spanned within the last day.
func hasSpanned(c *Core, p *tabletState) bool {
	last := p.group.CrossSlot()
	return p.use.Spanned(c.now.Mono) || last > 0 && p.group.Time(c.now.Mono)-last < growth.Memory.Milliseconds()
}
