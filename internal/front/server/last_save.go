package server

import (
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/redis/resp"
)

// lastSave is the latest backup in the terms of LASTSAVE and INFO.
type lastSave struct {
	at      int64 // Unix time; 0 if there was none
	seconds int64 // that it took; -1 if there was none
	status  string
	changes uint64 // writes since then; only a Dump counts them
}

func (p *parameters) lastSave() lastSave {
	s := noSave
	if b := p.backups.Latest; b != nil {
		s.at, s.seconds = b.TimeMillis/1000, b.Millis/1000
	}
	if p.backups.Failed != nil {
		s.status = "err"
	}
	return s
}

// savedAt returns the Unix time of the latest save or backup.
func (s *Server) savedAt() int64 { return s.lastSave().at }

func (c *session) lastSave(_ [][]byte, out []byte) []byte {
	return resp.AppendInt(out, c.srv.cfg.Saver.LastSave(c.srv.savedAt))
}

// save implements SAVE. Only this client waits for the backup.
func save(c *session, _ [][]byte, out []byte) []byte {
	backup, err := c.srv.cfg.Saver.Begin(operator.ForSave, c.srv.savedAt)
	if err == nil {
		err = backup.Wait(c.srv.stopping)
	}
	if err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	return resp.AppendOK(out)
}

// bgSave implements BGSAVE [SCHEDULE | CANCEL].
func bgSave(c *session, args [][]byte, out []byte) []byte {
	switch {
	case len(args) == 2 && is(args[1], "cancel"):
		if _, running := c.srv.cfg.Saver.Running(operator.ForSave, operator.ForBGSave); !running {
			return resp.AppendError(out, "ERR Background saving is currently not in progress or scheduled")
		}
		c.srv.cfg.Saver.Cancel(operator.ForSave, operator.ForBGSave)
		return resp.AppendSimple(out, "Background saving cancelled")
	case len(args) > 2 || len(args) == 2 && !is(args[1], "schedule"):
		return resp.AppendError(out, errSyntax)
	}
	if _, err := c.srv.cfg.Saver.Begin(operator.ForBGSave, c.srv.savedAt); err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	return resp.AppendSimple(out, "Background saving started")
}

// bgRewriteAOF implements BGREWRITEAOF. Only a node in the place of redis-server has an append-only file that scripts copy afterwards.
func bgRewriteAOF(c *session, _ [][]byte, out []byte) []byte {
	switch s := c.srv; {
	case s.cfg.Standalone == nil:
	case s.dump() == nil:
		return resp.AppendError(out, "ERR with QUORD_BACKUP_TO this node writes no append-only file: BGSAVE makes a backup")
	default:
		if _, err := s.cfg.Saver.Begin(operator.ForRewrite, s.savedAt); err != nil {
			return resp.AppendError(out, "ERR "+err.Error())
		}
	}
	return resp.AppendSimple(out, "Background append only file rewriting started")
}

// yieldToCut ends an unasked save if a client's command asks for the cut of a backup. Call resume with its reply.
func yieldToCut(c *session, args [][]byte) (resume func(reply []byte)) {
	if c.srv.dump() == nil || c.addr == string(setupAddr) || len(args) < 2 || !is(args[0], "quord.backup") || !is(args[1], "cut") {
		return func([]byte) {}
	}
	d, allow := c.srv.dump(), c.srv.cfg.Saver.Yield(c.srv.stopping)
	return func(reply []byte) {
		if len(args) == 3 && !isError(reply) {
			d.mu.Lock()
			d.cut = string(args[2])
			d.mu.Unlock()
		}
		allow()
	}
}
