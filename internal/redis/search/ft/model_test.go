package ft

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/resp"
)

const modelDefinition = vectorsDefinition + " text TEXT SORTABLE"

func oneOf(choices ...string) string { return choices[seed.Rand.IntN(len(choices))] }

// drawWrites returns commands that leave documents with few different values, so that many rows tie. Some expire at the time 1.
func drawWrites() (writes []string) {
	digit := func() string { return oneOf("0", "1", "2", "3") }
	word := func() string { return oneOf("run", "runs", "Boat", "red", "x") }
	for range 200 {
		key, fields := fmt.Sprint("k", seed.Rand.IntN(90)), ""
		vector, text := "<"+digit()+","+digit()+">", "'"+word()+" "+word()+"'"
		for _, field := range []string{"kind " + word(), "n " + digit(), "v " + vector, "text " + text} {
			fields += oneOf("", " "+field, " "+field)
		}
		writes = append(writes, "HSET "+key+" other "+digit()+fields)
		if seed.Rand.IntN(6) == 0 {
			writes = append(writes, oneOf("DEL "+key, "PEXPIREAT "+key+" 1", "HPEXPIREAT "+key+" 1 FIELDS 1 "+oneOf("kind", "n", "v", "text")))
		}
	}
	return writes
}

// drawQuery returns a query, and the name of a distance that it yields or else that of a field.
func drawQuery() (query, sortable string) {
	filter := oneOf("*", "run", "run | boat", "@kind:{red|x} ~runs", "@n:[1 2]", "-red", "ru*")
	switch seed.Rand.IntN(3) {
	case 0:
		return fmt.Sprintf("'(%s)=>[KNN %d @v $v AS d]'", filter, seed.Rand.IntN(50)), "d"
	case 1:
		return "'(" + filter + ")" + oneOf(" ", "|") + "@v:[VECTOR_RANGE 5 $v]=>{$YIELD_DISTANCE_AS:d}'", "d"
	}
	return "'" + filter + "'", "n"
}

// A split of a tablet would change replies, or a page would differ from its place in the whole result.
func TestRepliesDependNeitherOnTabletsNorOnPages(t *testing.T) {
	for range short.Choose(10, 3) {
		writes := drawWrites()
		clusters := []*cluster{newCluster(t, 1, modelDefinition, writes...), newCluster(t, 2+seed.Rand.IntN(1+seed.Rand.IntN(6)), modelDefinition, writes...)}
		for round := range 200 {
			query, sortable := drawQuery()
			by, direction := oneOf(sortable, sortable, "kind", "text"), oneOf("ASC", "DESC")
			command := "FT.SEARCH idx " + query + oneOf("", " SORTBY "+by+" "+direction) + oneOf("", " WITHSCORES") + oneOf("", " RETURN 2 n d")
			command += oneOf("", " SCORER TFIDF", " SCORER TFIDF.DOCNORM", " SCORER BM25")
			unlimited := command
			if round%2 == 0 {
				steps := oneOf("", "SORTBY 3 @"+by+" "+direction+" @n", "ADDSCORES SORTBY 2 @__score DESC", "GROUPBY 1 @kind REDUCE TOLIST 1 @__key")
				command = "FT.AGGREGATE idx " + query + oneOf(" ", " LOAD 2 __key text ", " LOAD * ")
				command, unlimited = command+steps, command+"FILTER 1 "+steps // with FILTER first, the leaders send all rows
			}
			offset, count := seed.Rand.IntN(1+seed.Rand.IntN(50)), 1+seed.Rand.IntN(8)
			for _, c := range clusters {
				c.setTime(int64(round / 100))
			}
			want := pageOf(clusters[0], unlimited, offset, count)
			for _, c := range clusters {
				c.check(exchange{fmt.Sprintf("%s LIMIT %d %d%s", command, offset, count, atOrigin), want})
			}
		}
	}
}

// pageOf cuts a page from the reply with all rows.
func pageOf(c *cluster, command string, offset, count int) string {
	perRow := 1
	if strings.HasPrefix(command, "FT.SEARCH") {
		perRow = 2 + strings.Count(command, "WITHSCORES")
	}
	r, err := c.result(command+" LIMIT 0 100"+atOrigin, testRoom)
	if err != nil {
		c.t.Fatalf("%s: %v", command, err)
	}
	reply := decode(c.t, r.Append(nil, false), false).Elems
	rows := reply[1:]
	rows = rows[min(offset*perRow, len(rows)):min((offset+count)*perRow, len(rows))]
	return show(resp.Value{Kind: '*', Elems: slices.Concat(reply[:1], rows)})
}

// A command would end its node, or get a reply that depends on the tablets.
func FuzzParse(f *testing.F) {
	hashes := slices.Concat(vectors, []string{"HSET a text 'red boats'", "HSET b text boat", "HPEXPIREAT c 1 FIELDS 1 n"})
	var clusters []*cluster
	for _, tablets := range []int{1, 3} {
		clusters = append(clusters, newCluster(f, tablets, modelDefinition, hashes...), newCluster(f, tablets, jsonDefinition, jsonDocuments...))
	}
	f.Fuzz(func(t *testing.T, options string) {
		for _, name := range []string{"FT.SEARCH", "FT.AGGREGATE", "FT.HYBRID"} {
			var replies []string
			for _, c := range clusters {
				c.t = t
				c.setTime(1)
				replies = append(replies, c.reply(name+" idx "+options, len(options)%2 == 0))
			}
			if !slices.Equal(replies[:2], replies[2:]) {
				t.Fatalf("%s: one tablet gives %q, and three give %q", name, replies[:2], replies[2:])
			}
		}
	})
}

// mergedCommands have all kinds of parts.
var mergedCommands = []string{
	"FT.SEARCH idx * WITHSCORES WITHSORTKEYS", "FT.SEARCH idx '*=>[KNN 3 @v $v]' SORTBY n RETURN 1 kind" + atOrigin,
	"FT.AGGREGATE idx * LOAD * SORTBY 1 @n", "FT.INFO idx", "FT.TAGVALS idx kind", "FT.HYBRID idx SEARCH * VSIM @v <0,0>",
}

// A damaged part, or one of another version, would end the client's node or give the client a malformed reply.
func FuzzMerge(f *testing.F) {
	c := newCluster(f, 1, vectorsDefinition, vectors...)
	calls, parts := make([]*Call, len(mergedCommands)), make([][][]byte, len(mergedCommands))
	for i, command := range mergedCommands {
		calls[i], parts[i], _ = c.parts(split(command))
		f.Add(parts[i][0])
	}
	f.Fuzz(func(t *testing.T, part []byte) {
		if counts, err := SumCounts([][]byte{part, part}); err == nil {
			rows, _, err := calls[0].Part(c.tablets[0], c.view(c.tablets[0]), counts, AllRows, testRoom)
			if _, mergeErr := calls[0].Merge([][]byte{rows}, testRoom); err != nil || mergeErr != nil {
				t.Fatalf("with the counts %q: %v, %v", counts, err, mergeErr)
			}
		}
		for i, call := range calls {
			if r, err := call.Merge([][]byte{part, parts[i][0]}, testRoom); err == nil {
				decode(t, r.Append(nil, false), false)
				decode(t, r.Append(nil, true), true)
			}
		}
	})
}

// A node would take the part of a newer version, or of another command, for one that it understands.
func TestForeignPartsAreRefused(t *testing.T) {
	c := newCluster(t, 1, vectorsDefinition, vectors...)
	for i, command := range mergedCommands {
		call, parts, _ := c.parts(split(command))
		_, others, _ := c.parts(split(mergedCommands[(i+1)%len(mergedCommands)]))
		part := parts[0]
		for _, foreign := range [][]byte{nil, part[:len(part)-1], slices.Concat([]byte{formatNumber + 1}, part[1:]), others[0]} {
			if _, err := call.Merge([][]byte{part, foreign}, testRoom); !errors.Is(err, errDamaged) {
				t.Errorf("%s with %q: got %v", command, foreign, err)
			}
		}
	}
}
