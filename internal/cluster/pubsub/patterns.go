package pubsub

import "slices"

// maxPrefix is the length up to which patterns are found by their prefix.
const maxPrefix = 32

// patterns are the patterns with subscribers on any node. They are found by the text before their first special
// character, so that a message is compared with few of thousands.
type patterns struct {
	nodes    map[string]int      // the number of nodes with subscribers, by pattern
	byPrefix map[string][]string // each list in order
	lengths  [maxPrefix + 1]int  // the number of patterns with a prefix of each length
}

func newPatterns() patterns {
	return patterns{nodes: map[string]int{}, byPrefix: map[string][]string{}}
}

// prefixOf returns the text with which each match of a pattern begins, up to maxPrefix bytes.
func prefixOf(pattern string) string {
	for i := range len(pattern) {
		if i == maxPrefix || pattern[i] == '*' || pattern[i] == '?' || pattern[i] == '[' || pattern[i] == '\\' {
			return pattern[:i]
		}
	}
	return pattern
}

func (p *patterns) add(pattern string) {
	p.nodes[pattern]++
	if p.nodes[pattern] > 1 {
		return
	}
	prefix := prefixOf(pattern)
	list := p.byPrefix[prefix]
	i, _ := slices.BinarySearch(list, pattern)
	p.byPrefix[prefix] = slices.Insert(list, i, pattern)
	p.lengths[len(prefix)]++
}

func (p *patterns) remove(pattern string) {
	p.nodes[pattern]--
	if p.nodes[pattern] > 0 {
		return
	}
	delete(p.nodes, pattern)
	prefix := prefixOf(pattern)
	list := p.byPrefix[prefix]
	i, _ := slices.BinarySearch(list, pattern)
	p.byPrefix[prefix] = slices.Delete(list, i, i+1)
	if len(list) == 1 {
		delete(p.byPrefix, prefix)
	}
	p.lengths[len(prefix)]--
}

// candidates appends the patterns that may match a channel.
func (p *patterns) candidates(dst []string, channel []byte) []string {
	for n := range min(maxPrefix, len(channel)) + 1 {
		if p.lengths[n] > 0 {
			dst = append(dst, p.byPrefix[string(channel[:n])]...)
		}
	}
	return dst
}
