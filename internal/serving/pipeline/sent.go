package pipeline

import "github.com/quorddb/quord/internal/redis/request"

// EachSent calls fn with a command as the tablets get it: once, or for each of its parts, or never if the plan has refused it.
func (p *Plan) EachSent(c Call, fn func(*request.Command)) {
	visit := func(at place) {
		if at.at < len(at.run.commands) {
			fn(&at.run.commands[at.at])
		}
	}
	k := &p.calls[c]
	if k.divided == nil {
		visit(k.place)
		return
	}
	for _, part := range k.divided.parts {
		visit(part.place)
	}
}
