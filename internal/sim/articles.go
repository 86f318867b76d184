package sim

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Articles are the keys that Searchers write and search. Each is a hash, a JSON document, or neither. Only one write of an article is under
// way at a time, so its versions follow each other. After a write with an unknown outcome, a new key takes its place.

const (
	articlePrefix = "doc:"
	articlesInUse = 48
	// mostPrice bounds the prices, and the coordinates of the vectors. Their distances are small integers, and so exact.
	mostPrice = 16
)

var (
	colors       = []string{"red", "green", "blue"}
	articleWords = []string{"amber", "birch", "coral", "delta", "ember"}
)

// source is the type of an article.
type source uint8

const (
	noArticle source = iota
	hashArticle
	jsonArticle
)

// content holds the fields of an article. No index has its serial number, so a search has to read that from the store.
type content struct {
	source source
	serial int
	color  string // "" once the field has expired
	price  int
	words  [2]string
	vector [2]int
}

// version is a content that a search may see if it runs at some moment between from and until.
type version struct {
	content
	from, until time.Duration
	expired     bool // it follows from the expiry of the version before it
}

type article struct {
	key      string
	versions []version
	busy     bool
}

// during returns the indexes of the versions that a search may see which has begun at a time, and ends now.
func (a *article) during(begun, now time.Duration) (possible []int) {
	for i := range a.versions {
		if v := &a.versions[i]; v.from <= now && v.until >= begun {
			possible = append(possible, i)
		}
	}
	return possible
}

// lasting returns the content of an article that exists, and of which nothing expires.
func (a *article) lasting() (c content, ok bool) {
	last := a.versions[len(a.versions)-1]
	return last.content, last.source != noArticle && !last.expired
}

// edit is a write of one article.
type edit struct {
	article *article
	content content
	// After ttl, unless that is 0, the article has the content left.
	ttl  time.Duration
	left content
}

func (s *Searchers) newArticle() *article {
	a := &article{key: fmt.Sprint(articlePrefix, len(s.articles)), versions: []version{{until: unknownEnd}}}
	s.articles = append(s.articles, a)
	return a
}

// takeArticle returns an article that no client writes, and marks it as busy.
func (s *Searchers) takeArticle(chance *rand.Rand) *article {
	for {
		if a := s.inUse[chance.IntN(len(s.inUse))]; !a.busy {
			a.busy = true
			return a
		}
	}
}

// write sends a write, and calls then with whether it was acknowledged.
func (s *Searchers) write(m *Machine, chance *rand.Rand, then func(acknowledged bool)) {
	edits, commands := s.drawWrite(chance)
	w, before := s.w, make([]int, len(edits))
	for i, e := range edits {
		a := e.article
		before[i], a.versions = len(a.versions), append(a.versions, version{content: e.content, from: w.now, until: unknownEnd})
		if e.ttl > 0 {
			a.versions = append(a.versions, version{content: e.left, from: w.now + s.soonest(e.ttl), until: unknownEnd, expired: true})
		}
	}
	if len(commands) > 1 {
		commands = slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
	}
	w.sendPipeline(m, [][]string{asOneCommand(commands)}, func(replies []string) {
		lost := replies == nil || strings.HasPrefix(replies[0], "-UNCERTAIN")
		refused := !lost && (pipeline.Repeatable([]byte(replies[0])) || strings.HasPrefix(replies[0], "-OOM"))
		if !lost && !refused && hasError(replies[0]) {
			w.violate("%.200q: the reply is %.200q", commands, replies[0])
		}
		for i, e := range edits {
			a := e.article
			switch a.busy = false; {
			case lost:
				s.inUse[slices.Index(s.inUse, a)] = s.newArticle()
			case refused:
				a.versions = a.versions[:before[i]]
			default:
				e.acknowledge(before[i], w.now)
			}
		}
		then(!lost && !refused)
	})
}

// soonest returns how long a TTL lasts at least.
func (s *Searchers) soonest(ttl time.Duration) time.Duration {
	if s.clockBehind() {
		return 0
	}
	return max(time.Duration(fastest*float64(ttl))-stepAhead, 0)
}

// acknowledge ends the versions before that of an edit, which has an index.
func (e *edit) acknowledge(index int, now time.Duration) {
	versions := e.article.versions
	for i := range versions[:index] {
		versions[i].until = min(versions[i].until, now)
	}
	if e.ttl > 0 {
		versions[index].until = min(versions[index].until, now+time.Duration(slowest*float64(e.ttl))+stepAhead)
	}
}

// hasError reports whether a reply, or one of those of a transaction, is an error.
func hasError(reply string) bool {
	v, _, err := resp.Parse([]byte(reply))
	return err != nil || v.Err() != nil || slices.ContainsFunc(v.Elems, func(e resp.Value) bool { return e.Err() != nil })
}

// drawWrite chooses a write of one or several articles.
func (s *Searchers) drawWrite(chance *rand.Rand) (edits []edit, commands [][]string) {
	a := s.takeArticle(chance)
	if c, lasts := a.lasting(); lasts && chance.IntN(16) == 0 {
		to := s.takeArticle(chance)
		return []edit{{article: a}, {article: to, content: c}}, [][]string{{"RENAME", a.key, to.key}}
	}
	for {
		e, some := s.drawEdit(chance, a)
		edits, commands = append(edits, e), append(commands, some...)
		if len(edits) == 3 || chance.IntN(5) > 0 {
			break
		}
		a = s.takeArticle(chance)
	}
	if c := commands[0]; len(commands) == 1 && chance.IntN(4) == 0 {
		commands[0] = append([]string{"EVAL", "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))", "1", c[1], c[0]}, c[2:]...)
	}
	return edits, commands
}

// drawEdit chooses a write of one article.
func (s *Searchers) drawEdit(chance *rand.Rand, a *article) (e edit, commands [][]string) {
	s.serial++
	e.article = a
	c, lasts := a.lasting()
	switch n := chance.IntN(100); {
	case n < 8:
		return e, [][]string{{"DEL", a.key}}
	case n < 10:
		return e, [][]string{{"SET", a.key, "no article"}}
	case n < 70 && lasts:
		if c.serial = s.serial; n < 60 { // otherwise no indexed field changes
			c.price, c.color = chance.IntN(mostPrice), pick(chance, colors)
		}
		e.content = c
		if c.source == jsonArticle {
			return e, [][]string{{"JSON.MERGE", a.key, "$", fmt.Sprintf(`{"serial":%d,"price":%d,"color":%q}`, c.serial, c.price, c.color)}}
		}
		return e, [][]string{{"HSET", a.key, "serial", itoa(c.serial), "price", itoa(c.price), "color", c.color}}
	}
	e.content = content{
		source: hashArticle + source(chance.IntN(2)), serial: s.serial, color: pick(chance, colors), price: chance.IntN(mostPrice),
		words: [2]string{pick(chance, articleWords), pick(chance, articleWords)}, vector: drawVector(chance),
	}
	commands = [][]string{{"DEL", a.key}, e.content.command(a.key, chance.IntN(6) == 0)}
	if chance.IntN(4) > 0 {
		return e, commands
	}
	e.ttl = between(chance, 10*ms, between(chance, 20*ms, 3*sec)).Truncate(ms)
	ttl := itoa(int(e.ttl / ms))
	if e.content.source == jsonArticle || chance.IntN(2) == 0 {
		return e, append(commands, []string{"PEXPIRE", a.key, ttl})
	}
	e.left = e.content
	e.left.color = ""
	return e, append(commands, []string{"HPEXPIRE", a.key, ttl, "FIELDS", "1", "color"})
}

func pick(chance *rand.Rand, from []string) string { return from[chance.IntN(len(from))] }

func drawVector(chance *rand.Rand) [2]int {
	return [2]int{chance.IntN(mostPrice), chance.IntN(mostPrice)}
}

// command returns the command that stores a content under a new key. A large article needs several records.
func (c *content) command(key string, large bool) []string {
	text, filling := c.words[0]+" "+c.words[1], ""
	if large {
		filling = strings.Repeat("-", 2500)
	}
	if c.source == jsonArticle {
		return []string{"JSON.SET", key, "$", fmt.Sprintf(`{"a":%q,"serial":%d,"price":%d,"color":%q,"m":%q,"text":%q,"vector":[%d,%d],"z":%q}`,
			filling, c.serial, c.price, c.color, filling, text, c.vector[0], c.vector[1], filling)}
	}
	return []string{
		"HSET", key, "a", filling, "serial", itoa(c.serial), "price", itoa(c.price), "color", c.color, "m", filling, "text", text,
		"vector", vectorBytes(c.vector), "z", filling,
	}
}

func vectorBytes(vector [2]int) string {
	var b []byte
	for _, x := range vector {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(float32(x)))
	}
	return string(b)
}
