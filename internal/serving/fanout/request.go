package fanout

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// About returns a request with one command without keys for a tablet.
func About(tablet slot.Range, write bool, cmd request.Command) *request.Request {
	return &request.Request{
		Tablet: tablet.Tablet(), TabletEnd: tablet.End, Layout: request.AnyLayout, Write: write, Commands: []request.Command{cmd},
	}
}

// AboutKeys returns a request with one command for the tablet that has its keys according to slots.
func AboutKeys(slots *slot.Map, tablet uint32, write bool, cmd request.Command) *request.Request {
	r := About(slots.Range(tablet), write, cmd)
	r.Layout = slots.Layout().Number()
	return r
}

// Coordinated returns a request with one command on any keys for the coordinator.
func Coordinated(slots *slot.Map, cmd request.Command) *request.Request {
	r := &request.Request{Commands: []request.Command{cmd}}
	pipeline.AimAtCoordinator(r, slots)
	return r
}

// Redirected reports whether a request has failed because its sender did not know of a split or of a newer layout, and slots
// has that change. Nothing of such a request was executed.
func Redirected(slots *slot.Map, r *request.Request) bool {
	return r.Failure != nil && r.Failure.Outcome == request.Moved && pipeline.Outdated(slots, r)
}

// Refusal is an error whose text is a whole error reply, without the leading '-'.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Malformed returns the error for a reply that its parser has refused.
func Malformed(reply []byte) error {
	return Refusal(fmt.Sprintf("ERR internal error: a tablet answered %.64q", reply))
}

// Reply returns the only reply of an ended request. The error is a *request.Failure, or the Refusal of an error reply. A request
// that only reads is never uncertain, not even at the coordinator.
func Reply(r *request.Request) ([]byte, error) {
	switch {
	case r.Failure != nil && r.Coordinated && !r.Commands[0].Spec.IsWrite():
		return nil, pipeline.OfRead(r.Failure)
	case r.Failure != nil:
		return nil, r.Failure
	case len(r.Replies) != 1:
		return nil, Refusal("ERR internal error: a tablet gave no reply")
	case len(r.Replies[0]) > 0 && (r.Replies[0][0] == '-' || r.Replies[0][0] == '!'):
		return nil, Refusal(r.Replies[0][1:max(1, len(r.Replies[0])-2)])
	}
	return r.Replies[0], nil
}

// Parse returns the only reply of an ended request as parse reads it. Its errors are those of Reply and Malformed.
func Parse[T any](r *request.Request, parse func(reply []byte) (T, error)) (result T, err error) {
	reply, err := Reply(r)
	if err != nil {
		return result, err
	}
	result, err = parse(reply)
	if err != nil {
		return result, Malformed(reply)
	}
	return result, nil
}
