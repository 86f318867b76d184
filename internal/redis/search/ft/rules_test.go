package ft

import (
	"strings"
	"testing"
)

// An index would show keys that its FILTER rejects, or miss those that pass.
func TestTheFilterOfAnIndex(t *testing.T) {
	for filter, want := range map[string]string{
		"@price>6":                   "[:2 p:1 p:2]",
		`@note=="fast"||@cost==900`:  "[:2 p:2 p:3]",
		`@kind!="toy"`:               "[:1 p:2]",
		"!exists(@kind)":             "[:1 p:4]",
		`!startswith(@kind,"t")`:     "[:1 p:2]",
		`startswith(@__key,"p:3")`:   "[:1 p:3]",
		`geodistance(@at,10,50.0)<1`: "[:1 p:1]",
	} {
		check(t, "FILTER "+filter+" "+shopDefinition, shop, []exchange{{"FT.SEARCH idx * NOCONTENT", want}})
	}
	check(t, `FILTER @ok&&@tags=="a" `+jsonDefinition, jsonDocuments, []exchange{{"FT.SEARCH idx * NOCONTENT", "[:1 j:1]"}})
}

// A hash enters or leaves the index at the moment when a field expires. While it is outside, it is no failure.
func TestTheFilterSeesExpiredFields(t *testing.T) {
	c := newCluster(t, 2, "FILTER !exists(@hidden)&&@n>0 SCHEMA n NUMERIC", "HSET a n 1 hidden 1", "HPEXPIREAT a 1 FIELDS 1 hidden",
		"HSET b n 1 x 1", "HPEXPIREAT b 1 FIELDS 1 n", "HSET c n 1", "HSET c n 0", "HPEXPIREAT c 9 FIELDS 1 n")
	for now, want := range []string{"[:1 b]", "[:1 a]"} {
		c.setTime(int64(now))
		c.check(exchange{"FT.SEARCH idx * NOCONTENT", want})
		for _, c.unfit = range []bool{true, false} {
			if info := c.reply("FT.INFO idx", false); !strings.Contains(info, "num_docs :1 ") || !strings.Contains(info, "indexing failures :0 ") {
				t.Errorf("at %d: %s", now, info)
			}
		}
	}
}

// Each document has its own score and stems, whichever others share its shard, and also after a compaction.
func TestScoresAndLanguagesOfDocuments(t *testing.T) {
	for definition, writes := range map[string][]string{
		"SCORE_FIELD s LANGUAGE_FIELD l SCORE 0.5 SCHEMA t TEXT": {
			"HSET a t 'katzen running' s inf l klingon", "HSET b t 'katzen running'", "HSET b l German", "HSET c t running", "HSET c s 4",
		},
		"SCORE_FIELD $.s LANGUAGE_FIELD $.l SCORE 0.5 ON JSON SCHEMA $.t AS t TEXT": {
			`JSON.SET a $ '{"t":"katzen running","s":"x","l":1}'`, `JSON.SET b $ '{"t":"katzen running","l":"german"}'`, `JSON.SET c $ {"t":"running","s":4}`,
		},
	} {
		for _, tablets := range []int{1, 3} {
			c := newCluster(t, tablets, definition, writes...)
			for range 2 {
				c.check(
					exchange{"FT.SEARCH idx * NOCONTENT", "[:3 c a b]"},
					exchange{"FT.SEARCH idx run NOCONTENT WITHSCORES SCORER TFIDF", "[:2 c 4 a 0.5]"},
					exchange{"FT.SEARCH idx katze NOCONTENT LANGUAGE german", "[:1 b]"},
					exchange{"FT.SEARCH idx 'katzen run' NOCONTENT SLOP 0", "[:1 a]"},
				)
				for _, v := range c.tablets {
					v.shard = v.shard.Compact(func(uint16) bool { return true })
				}
			}
		}
	}
}

// Programs compare scores with thresholds that they have found with Redis. Here the average length is 4, so a word adds idf × f / (f + 3).
func TestTheOldBM25(t *testing.T) {
	const rounded = " SCORER BM25 ADDSCORES APPLY floor(@__score*1000+0.5) AS __score"
	check(t, "SCHEMA t TEXT", []string{"HSET a t 'red x boat'", "HSET b t 'red red x x x x'", "HSET c t 'x x x'"}, []exchange{
		{"FT.AGGREGATE idx red" + rounded, "[:2 [__score 250] [__score 400]]"},
		{"FT.AGGREGATE idx 'red boat'" + rounded, "[:1 [__score 375]]"},
	})
}
