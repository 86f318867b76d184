package search

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/quorddb/quord/test/corpus"
)

const (
	textIndex = "passages"
	// shortestWord is the length of the shortest word in a query. No stop word is as long, except for longStopWords.
	shortestWord = 5
)

var longStopWords = []string{"their", "there", "these"}

// measureText compares queries of two words with RediSearch 1.2. Both servers rank all matches, and return the first ten with their fields.
func (o options) measureText(ctx context.Context, texts *corpus.Corpus) (_ []row, err error) {
	quord, err := startQuord(ctx, 1, 1)
	if err != nil {
		return nil, err
	}
	defer quord.stop(&err)
	peer, err := startRediSearch(ctx)
	if err != nil {
		return nil, err
	}
	defer peer.stop(&err)

	schema := []any{"SCHEMA", "text", "TEXT", "tag", "TAG", "number", "NUMERIC"}
	err = errors.Join(quord.do(ctx, append([]any{"FT.CREATE", textIndex, "ON", "HASH", "PREFIX", 1, prefix}, schema...)...),
		peer.do(ctx, append([]any{"FT.CREATE", textIndex}, schema...)...))
	if err != nil {
		return nil, err
	}
	fields := func(i int) []any {
		return []any{"text", texts.Passage(i).String(), "tag", fmt.Sprint("t", i%100), "number", i}
	}
	ourWrite, err1 := quord.load(ctx, o.passages, textIndex, func(i int) []any { return append([]any{"HSET", key(i)}, fields(i)...) })
	theirWrite, err2 := peer.load(ctx, o.passages, "", func(i int) []any {
		return append([]any{"FT.ADD", textIndex, key(i), 1, "FIELDS"}, fields(i)...)
	})
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}

	var commands [][]any
	var ourMatches, theirMatches int
	for _, query := range pairsOfWords(texts, o.passages) {
		ours, err1 := quord.count(ctx, textIndex, query)
		theirs, err2 := peer.count(ctx, textIndex, query)
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		if ours == 0 || theirs == 0 {
			return nil, fmt.Errorf("a passage has the words %q, but Quord finds %d, and RediSearch %d", query, ours, theirs)
		}
		commands, ourMatches, theirMatches = append(commands, []any{"FT.SEARCH", textIndex, query}), ourMatches+ours, theirMatches+theirs
	}
	if commands == nil {
		return nil, errors.New("no passage has two words of a query")
	}
	costs, err := o.alternate(ctx, series{quord, commands}, series{peer, commands})
	if err != nil {
		return nil, err
	}
	const other = "RediSearch 1.2"
	name, queries := fmt.Sprintf("two words in %d passages", o.passages), float64(len(commands))
	return []row{
		{name + ": us", other, costs[0].wall, costs[1].wall},
		{name + ": server CPU us", other, costs[0].cpu, costs[1].cpu},
		{name + ": matches", other, float64(ourMatches) / queries, float64(theirMatches) / queries},
		{"passages written and searchable, a second", "FT.ADD", ourWrite.perSecond(), theirWrite.perSecond()},
	}, nil
}

// pairsOfWords returns two random words of each query's passage, which one of the first n passages has both of. It leaves out a query for
// which it finds none.
func pairsOfWords(texts *corpus.Corpus, n int) (pairs []string) {
	passages := map[string][]int{} // that have a word, in rising order
	for i := range n {
		for _, word := range texts.Passage(i) {
			if len(word) >= shortestWord && !slices.Contains(longStopWords, word) {
				passages[word] = append(passages[word], i)
			}
		}
	}
	const tries = 1000
	random := rand.New(rand.NewPCG(1, 1))
	for _, q := range texts.Queries {
		for range tries {
			a, b := q[random.IntN(len(q))], q[random.IntN(len(q))]
			hasB := func(i int) bool {
				_, found := slices.BinarySearch(passages[b], i)
				return found
			}
			if a != b && slices.ContainsFunc(passages[a], hasB) {
				pairs = append(pairs, a+" "+b)
				break
			}
		}
	}
	return pairs
}
