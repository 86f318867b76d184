package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/front/usage"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Commands that tools send to find out what kind of server this is, and what its clients do.

// reply returns a handler that always gives the same reply.
func reply(text []byte) handler {
	return func(_ *session, _ [][]byte, out []byte) []byte { return append(out, text...) }
}

func (c *session) lolwut(_ [][]byte, out []byte) []byte {
	const ring = `
      .-o-.
    o'     'o
   /         \
  o           o
   \         /
    o.     .o
      '-o-'
`
	return resp.AppendVerbatim(out, ring+"\nQuord "+c.srv.backend.Identity().Version+", like Redis ver. "+c.srv.RedisVersion()+"\n")
}

func moduleList(c *session, _ [][]byte, out []byte) []byte {
	return command.AppendModules(out, c.srv.backend.Format())
}

func appendNames(out []byte, names []string) []byte {
	out = resp.AppendArray(out, len(names))
	for _, name := range names {
		out = resp.AppendBulk(out, name)
	}
	return out
}

// aclCat implements ACL CAT [category].
func (c *session) aclCat(args [][]byte, out []byte) []byte {
	switch len(args) {
	case 2:
		return appendNames(out, command.CategoryNames())
	case 3:
		category := eval.CategoryOf(args[2])
		if category == 0 {
			return resp.AppendError(out, fmt.Sprintf("ERR Unknown category '%.128s'", args[2]))
		}
		return appendNames(out, command.CommandsIn(category))
	}
	return resp.AppendError(out, "ERR unknown subcommand or wrong number of arguments for 'cat'. Try ACL HELP.")
}

// aclGenPass implements ACL GENPASS [bits].
func (c *session) aclGenPass(args [][]byte, out []byte) []byte {
	const defaultBits, maxBits, bitsPerDigit = 256, 4096, 4
	bits := int64(defaultBits)
	if len(args) > 2 {
		var isInt bool
		bits, isInt = resp.ParseInt(args[2])
		switch {
		case len(args) > 3:
			return resp.AppendError(out, "ERR unknown subcommand or wrong number of arguments for 'genpass'. Try ACL HELP.")
		case !isInt:
			return resp.AppendError(out, errNotInteger)
		case bits < 1 || bits > maxBits:
			return resp.AppendError(out, "ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096")
		}
	}
	var random [maxBits / 8]byte
	_, _ = rand.Read(random[:]) // never fails
	return resp.AppendBulk(out, hex.EncodeToString(random[:])[:(bits+bitsPerDigit-1)/bitsPerDigit])
}

// reportQuestion marks a question of another node's Reports; see Server.Answer.
const reportQuestion = "report"

func newReports(s *Server) *report.Reports {
	return report.New(report.Config{
		Self: s.cfg.NodeID, Ring: s.backend.Ring, Slow: s.slowlog.list, Connections: s.connections, Users: s.Users,
		Stopping: s.stopping, Now: s.cfg.Now, Log: s.cfg.Log,
		Ask: func(question []byte, within time.Duration) map[string][]byte {
			return s.backend.AskAll(resp.AppendCommand(nil, "quord.status", reportQuestion, string(question)), within)
		},
	})
}

// Reports returns the reports about the clients of all nodes.
func (s *Server) Reports() *report.Reports { return s.reports }

func viewerOf(a *users.Account) report.Viewer {
	return report.Viewer{Name: a.Name, Rights: &a.Now().Rights}
}

// quordReport implements QUORD.SLOWLOG and QUORD.CLIENTS.
func quordReport(c *session, args [][]byte, out []byte) []byte {
	ctx, cancel := context.WithTimeout(c.srv.stopping, c.srv.cfg.AdminTimeout)
	defer cancel()
	result, err := c.srv.reports.Execute(ctx, viewerOf(c.rights.account.Load()), args)
	return appendReport(c, out, result, err)
}

// quordUsage implements QUORD.USAGE.
func quordUsage(c *session, args [][]byte, out []byte) []byte {
	o, err := usage.Parse(args)
	if err != nil {
		return appendReport(c, out, nil, err)
	}
	o.Abandoned = c.abandoned
	ctx, cancel := context.WithTimeout(c.srv.stopping, usage.Timeout)
	defer cancel()
	result, err := measureUsage(ctx, c.srv, c.rights.account.Load(), o)
	return appendReport(c, out, result, err)
}

// measureUsage measures the keys that a user may list and read. The console needs the right to QUORD.USAGE too. This may take a
// minute, so each key is checked against the rights of that moment.
func measureUsage(ctx context.Context, s *Server, a *users.Account, o usage.Options) (admin.Usage, error) {
	o.Lists = func(database uint8) error {
		v := viewerOf(a)
		return cmp.Or(v.Require(database, "QUORD.USAGE"), v.Require(database, "SCAN", "0"))
	}
	o.Reads = func(database uint8, key []byte) bool {
		r := &a.Now().Rights
		return r.All() || mayRead(r, database, key)
	}
	return s.usage.Measure(ctx, s.newHost(), o)
}

func appendReport(c *session, out []byte, result any, err error) []byte {
	if errors.As(err, new(report.Denied)) {
		return resp.AppendError(out, err.Error())
	}
	return c.srv.operator.AppendResult(out, result, err)
}
