package pipeline

import "github.com/quorddb/quord/internal/redis/request"

// EachSent calls fn with a command as the tablets get it: once, or for each of its parts.
func (p *Plan) EachSent(c Call, fn func(*request.Command)) {
	k := &p.calls[c]
	if k.divided == nil {
		fn(&k.run.commands[k.at])
		return
	}
	for _, part := range k.divided.parts {
		fn(&part.run.commands[part.at])
	}
}
