package promotion

import "github.com/quorddb/quord/internal/base/admin"

// state is the stage of a follower's life. It only rises.
type state int

const (
	loading   state = iota // the first copy is under way
	following              // it copies each new moment
	finishing              // it has accepted a request, and copies the rest
	replaced               // another command has changed the role of the cluster
	overtaken              // the record is that of another follower, or a promotion reads the archive
	promoted               // it has made the tablets writable
)

func (f *Follower) enter(s state) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state = max(f.state, s)
}

// current returns the state, and the request that the follower has accepted, or nil.
func (f *Follower) current() (state, *admin.Promotion) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state, f.request
}

// accept ends the follower for a request, unless it is still making its first copy.
func (f *Follower) accept(request *admin.Promotion) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.state == following || f.state == finishing {
		f.state, f.request = finishing, request
		f.copier.Stop()
	}
}
