package coordinator

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
)

// maxVerdicts bounds the scripts that are examined in a window.
const maxVerdicts = 16

// countIndependent counts the commands of a request that would run side by side at their tablets with `quord set pipelines independent`
// (package pipeline). textOf returns the text of a script that one of them has executed.
func (w *window) countIndependent(commands []request.Command, l *slot.Layout, textOf func(script.Digest) []byte) {
	var last script.Digest
	calls := 0 // consecutive ones of last
	for i := range commands {
		d, text, ok := command.SlotCall(&commands[i], l)
		if !ok || d != last {
			last, calls = d, 0
		}
		if !ok {
			continue
		}
		if calls++; calls == 1 {
			continue
		}
		confined, known := w.confined[d]
		if !known && text == nil {
			text = textOf(d)
		}
		if !known && text != nil && len(w.confined) < maxVerdicts {
			confined = command.Confined(text)
			w.confined[d] = confined
		}
		switch {
		case confined && calls == 2:
			w.independent += 2
		case confined:
			w.independent++
		}
	}
}
