package pages

// Fetcher is a Home that may have to read its pages from a disk, and can wait for several at once.
type Fetcher interface {
	// Fetch has no effect but on speed. It ignores the number 0.
	Fetch(numbers [Together]uint64)
}

func fetchPages(home Home, numbers [Together]uint64) {
	if f, ok := home.(Fetcher); ok {
		f.Fetch(numbers)
	}
}

// shortWalk is the number of leaves up to which a walk fetches none ahead.
const shortWalk = 3

// lookahead fetches the next leaves of a walk. It fetches at most as many as the walk has passed, so a walk that ends early wastes little.
type lookahead struct {
	passed  int
	fetched int // leaves after the current one
}

// arrive notes that the walk is at the leaf of a path.
func (l *lookahead) arrive(home Home, p path, direction int) {
	l.passed++
	l.fetched = max(l.fetched-1, 0)
	if l.passed <= shortWalk || l.fetched > 0 || len(p) < 2 {
		return
	}
	var numbers [Together]uint64
	parent := &p[len(p)-2]
	for at := parent.at + direction; at >= 0 && at < parent.node.len() && l.fetched < min(l.passed, Together); at += direction {
		numbers[l.fetched] = parent.node.child(at)
		l.fetched++
	}
	fetchPages(home, numbers)
}
