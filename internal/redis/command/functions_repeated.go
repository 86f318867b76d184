package command

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/script"
)

// RepeatedFunction returns the reply to FUNCTION LOAD, RESTORE or DELETE as if it had succeeded, if it has failed only because its
// change was made before. Otherwise it returns nil. Clients of Redis Cluster send these commands to every master. problem is the
// error reply, and dump returns the payload of FUNCTION DUMP.
func RepeatedFunction(args [][]byte, problem []byte, dump func() []byte) []byte {
	var reply []byte
	var texts [][]byte
	switch exists := bytes.HasSuffix(problem, []byte("' already exists\r\n")); {
	case eval.EqualFold(args[1], "delete") && string(problem) == "-"+errNoLibrary+"\r\n":
		return resp.AppendOK(nil)
	case exists && eval.EqualFold(args[1], "load"):
		texts = args[len(args)-1:]
		name, _, _ := script.ParseLibrary(string(texts[0])) // the command has parsed it
		reply = resp.AppendBulk(nil, name)
	case exists && eval.EqualFold(args[1], "restore"):
		texts, _ = rdb.ParseLibraries(args[2], maxLibraries) // the command has parsed it
		reply = resp.AppendOK(nil)
	default:
		return nil
	}
	stored, _ := rdb.ParseLibraries(dump(), maxLibraries) // after an error there are none
	for _, text := range texts {
		if !slices.ContainsFunc(stored, func(other []byte) bool { return bytes.Equal(other, text) }) {
			return nil
		}
	}
	return reply
}
