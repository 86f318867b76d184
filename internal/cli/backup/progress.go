package backup

import (
	"fmt"
	"io"
	"time"
)

// Progress receives messages for people.
type Progress struct {
	// Log receives whole lines, and Show the status line, which replaces the one before.
	Log  io.Writer
	Show func(line string)
}

// showEvery is the interval at which the status line changes.
const showEvery = 200 * time.Millisecond

// meter shows the progress of one pass over the keys.
type meter struct {
	show         func(line string)
	what         string
	first, total int64 // the keys at the start and at the end; total is 0 if it is unknown
	start, shown time.Time
	bytes        int64
}

func (p Progress) meter(what string, first, total int64) *meter {
	return &meter{show: p.Show, what: what, first: first, total: total, start: time.Now()}
}

// note notes the number of keys so far, and some more bytes.
func (m *meter) note(keys int64, bytes int) {
	m.bytes += int64(bytes)
	now := time.Now()
	if now.Sub(m.shown) < showEvery {
		return
	}
	m.shown = now
	took := max(now.Sub(m.start), time.Millisecond)
	rate := fmt.Sprintf("%.1f MB/s", float64(m.bytes)/1e6/took.Seconds())
	if keys <= m.first || keys >= m.total {
		m.show(fmt.Sprintf("%s: %d keys, %s", m.what, keys, rate))
		return
	}
	left := time.Duration(float64(took) * float64(m.total-keys) / float64(keys-m.first))
	m.show(fmt.Sprintf("%s: %d of about %d keys, %s, %v left", m.what, keys, m.total, rate, left.Round(time.Second)))
}
