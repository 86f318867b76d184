package scratch

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/document"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// Documents returns those of some keys of database 0 that a search in an index would find.
func (s *Server) Documents(index *schema.Index, keys []string) (documents []string, err error) {
	reader := document.NewReader(index, 0)
	inspect := *request.NewCommand([]byte("DUMP"), nil).Spec
	inspect.Eval = func(v eval.View, args [][]byte, out []byte) []byte {
		at := shard.Place{Key: string(args[1]), Slot: slot.Of(args[1])}
		if d, found := reader.Read(v.(eval.Placed), at); found && d.Failure == "" {
			documents = append(documents, at.Key)
		}
		return resp.AppendOK(out)
	}
	for _, key := range keys {
		if !index.Holds([]byte(key)) {
			continue
		}
		if _, err := s.read(request.Command{Spec: &inspect, Args: [][]byte{[]byte("DUMP"), []byte(key)}}, epoch); err != nil {
			return nil, s.explain(err)
		}
	}
	return documents, nil
}
