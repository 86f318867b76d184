package statemachine

import (
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/worklog"
)

// workLog returns the log of the node, or nil.
func (l *LongValues) workLog() *worklog.Log {
	if l == nil {
		return nil
	}
	return &l.Work
}

// NoteWork implements worklog.Noter.
func (v *writeView) NoteWork(c *request.Command, work int) {
	if d := v.m.dry; d != nil { // its context has no LongValues
		d.workLog.Note(c, work)
		return
	}
	v.m.Long.workLog().Note(c, work)
}

// NoteWork implements worklog.Noter.
func (v *readView) NoteWork(c *request.Command, work int) { v.r.Known.workLog().Note(c, work) }

// NoteWork implements worklog.Noter.
func (v *draftView) NoteWork(c *request.Command, work int) { v.draft.cfg.Work.Note(c, work) }
