package web

import "github.com/quorddb/quord/internal/base/visible"

// maxText bounds the bytes that a list shows of a name, an element or an argument.
const maxText = 512

// display returns the beginning of a name as visible text. An empty name stays empty, because pages leave it out.
func display(name string) string {
	if name == "" {
		return ""
	}
	return shorten(name, maxText, visible.Text)
}

// displayAll replaces names with their display.
func displayAll(names ...*string) {
	for _, name := range names {
		*name = display(*name)
	}
}

// message is like display for a sentence that may contain names.
func message(text string) string { return shorten(text, 2*maxText, visible.Escaped) }

// shorten shows the first limit bytes of a text. An ellipsis stands for the rest.
func shorten(text string, limit int, show func(string) string) string {
	if len(text) <= limit {
		return show(text)
	}
	return show(visible.Prefix(text, limit)) + "…"
}
