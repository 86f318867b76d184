package standby

// maxSaid bounds the texts that a follower remembers. Those of errors may differ each time.
const maxSaid = 1000

// said holds the texts that were logged. The zero value is empty.
type said map[string]bool

// isNew adds a text, and reports whether it was missing. Beyond maxSaid it forgets the others.
func (s *said) isNew(text string) bool {
	if (*s)[text] {
		return false
	}
	if *s == nil || len(*s) >= maxSaid {
		*s = said{}
	}
	(*s)[text] = true
	return true
}
