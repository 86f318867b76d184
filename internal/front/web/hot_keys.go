package web

import (
	"cmp"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/redis/resp"
)

// hotKey is admin.HotKey for a page.
type hotKey struct {
	Name   string     `json:"name"`
	ID     string     `json:"id"`
	DB     int64      `json:"db"`
	Reads  int64      `json:"reads"`
	Writes int64      `json:"writes"`
	Copies int64      `json:"copies"`
	Load   admin.Load `json:"load"`
}

// notableKeys are the keys and the indexes that the status names.
type notableKeys struct {
	Hot     []hotKey          `json:"hot"`
	Largest *admin.Collection `json:"largest"`
	Indexes []admin.Index     `json:"indexes"`
}

// readNotableKeys asks for the status as the visitor, so that it has only keys that the visitor may read.
func readNotableKeys(q *query) (any, error) {
	status, err := q.do("QUORD.STATUS")
	if err != nil {
		return nil, err
	}
	keys := notableKeys{Hot: []hotKey{}, Indexes: indexesOf(status)}
	for _, k := range field(status, "hot_keys").Elems {
		name := string(field(k, "key").Text)
		reads, writes := number(k, "reads_per_second"), number(k, "writes_per_second")
		keys.Hot = append(keys.Hot, hotKey{
			Name: display(name), ID: idOf(name), DB: number(k, "database"), Reads: reads, Writes: writes, Copies: number(k, "copies"),
			Load: admin.Load{CommandsPerSecond: reads + writes, BytesPerSecond: number(k, "bytes_per_second"), WorkMicrosPerSecond: number(k, "work_us_per_second")},
		})
	}
	slices.SortStableFunc(keys.Hot, func(a, b hotKey) int { return cmp.Compare(b.Load.Cost(), a.Load.Cost()) })
	if c := field(status, "largest_collection"); len(c.Elems) > 0 {
		keys.Largest = &admin.Collection{
			Key: display(string(field(c, "key").Text)), Database: int(number(c, "database")), Type: string(field(c, "type").Text),
			Elements: number(c, "elements"), Bytes: number(c, "bytes"),
		}
	}
	return keys, nil
}

func number(object resp.Value, name string) int64 {
	n, _ := field(object, name).Int()
	return n
}

// withoutKeys returns a status that names no key and no prefix, for all visitors.
func withoutKeys(s admin.Status) admin.Status {
	s.LargestCollection, s.HotKeys, s.Transactions.BusiestPrefixes = nil, nil, nil
	s.LargestSlot = nil
	if f := s.Families; f != nil {
		s.Families = &admin.FamilyStatus{Learned: f.Learned, Advice: f.Advice}
	}
	return s
}

// proposedPrefixes returns the first prefixes that the cluster could keep together, of those that the visitor may read.
func (c *Console) proposedPrefixes(v *server.Visitor) []string {
	const shown = 5
	names := []string{}
	for _, p := range *c.proposed.Load() {
		if len(names) < shown && v.MayReadPrefix(p.Prefix) {
			names = append(names, display(p.Prefix))
		}
	}
	return names
}
