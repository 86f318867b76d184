package web

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
)

const maxEvents = 50

// event is a change of the cluster. Its Tone is "good", "warn", "bad" or "". Text follows Command, if there is one.
type event struct {
	TimeMillis int64  `json:"time_ms"`
	Tone       string `json:"tone"`
	Text       string `json:"text"`
	Command    string `json:"command,omitempty"`
}

// repair is the progress of the tablets that lack replicas or are being moved.
type repair struct {
	Done  int `json:"done"`
	Total int `json:"total"`
	// SecondsLeft follows from the rate so far; 0 means unknown.
	SecondsLeft int `json:"left_s"`

	since time.Time // the latest time at which no tablet was done
}

// journal derives events from successive states of the cluster. One goroutine at a time uses it.
type journal struct {
	seen    bool
	status  admin.Status
	members []Member
	events  []event // the oldest first
	repair  repair
}

// observe notes the changes since the previous call.
func (j *journal) observe(now time.Time, status admin.Status, members Members) health {
	note := func(tone, format string, args ...any) {
		j.events = keepLast(append(j.events, event{TimeMillis: now.UnixMilli(), Tone: tone, Text: fmt.Sprintf(format, args...)}), maxEvents)
	}
	if j.seen {
		compareMembers(j.members, members.Nodes, note)
		compareStatus(&j.status, &status, note)
	} else {
		note("", "This node has started")
	}
	j.seen, j.status, j.members = true, status, members.Nodes
	return health{status, j.events, j.repair.advance(now, max(status.Tablets.UnderReplicated, status.Tablets.Moving), status.Tablets.Unavailable)}
}

type noteFunc func(tone, format string, args ...any)

// transitions holds the tone and the words for each state that a member enters.
var transitions = map[string][2]string{
	"joining": {"", "is joining"},
	"up":      {"good", "is up"},
	"suspect": {"bad", "does not answer"},
	"down":    {"bad", "is down"},
	"leaving": {"", "is leaving"},
}

func compareMembers(before, now []Member, note noteFunc) {
	states := map[string]string{}
	for _, m := range before {
		states[m.ID] = m.State
	}
	for _, m := range now {
		switch state, known := states[m.ID]; {
		case !known:
			note("good", "Node %s at %s has joined", m.ID, m.Addr)
		case state != m.State:
			note(transitions[m.State][0], "Node %s at %s %s", m.ID, m.Addr, transitions[m.State][1])
		}
		delete(states, m.ID)
	}
	for _, m := range before {
		if _, gone := states[m.ID]; gone {
			note("", "Node %s at %s is no longer a member", m.ID, m.Addr)
		}
	}
}

func compareStatus(before, now *admin.Status, note noteFunc) {
	if was := before.Tablets.Total; was > 0 && now.Tablets.Total > was {
		note("", "A split has made %d tablets of %d", now.Tablets.Total, was)
	}
	if was := before.Upgrade.Format; was > 0 && now.Upgrade.Format > was {
		note("", "The format is now %d", now.Upgrade.Format)
	}
	switch {
	case before.Move == nil && now.Move != nil:
		note("", "Keys have begun to move to other slots")
	case before.Move != nil && now.Move == nil:
		note("", "The move of keys has ended")
	}
	if f := now.Families; f != nil && f.Learned > 0 && (before.Families == nil || f.Learned > before.Families.Learned) {
		note("", "The cluster has learned to keep a prefix together, %d in all", f.Learned)
	}
	isNew := func(b, old *admin.Backup) bool { return b != nil && (old == nil || *b != *old) }
	if b := now.Backups.Latest; isNew(b, before.Backups.Latest) {
		note("good", "The backup %s is complete", b.Name)
	}
	if isNew(now.Backups.Failed, before.Backups.Failed) {
		note("bad", "A backup has failed")
	}
	switch {
	case now.Healthy && !before.Healthy:
		note("good", "The cluster is healthy")
	case !now.Healthy && before.Healthy:
		note("bad", "The cluster is not healthy: %s", strings.Join(keepFirst(now.Why, 1), ""))
	}
}

// advance takes the number of tablets that are left. It returns the progress, or nil if none are. It also returns nil while tablets are
// unavailable: no leader counts those as left, and their copies cannot end.
func (r *repair) advance(now time.Time, left, unavailable int) *repair {
	if left == 0 || unavailable > 0 {
		*r = repair{}
		return nil
	}
	if left >= r.Total {
		*r = repair{Total: left, since: now}
	}
	r.Done, r.SecondsLeft = r.Total-left, 0
	if r.Done > 0 {
		r.SecondsLeft = max(1, int(now.Sub(r.since).Seconds()*float64(left)/float64(r.Done)))
	}
	return new(*r)
}
