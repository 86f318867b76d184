package server

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Commands that tools send to find out what kind of server this is.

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
	return resp.AppendVerbatim(out, ring+"\nQuord "+c.srv.backend.Identity().Version+", like Redis ver. "+resp.RedisVersion+"\n")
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
