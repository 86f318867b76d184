package operator

import "context"

// Refusal is an error whose text is a whole error reply.
type Refusal string

func (r Refusal) Error() string { return string(r) }

type fenceKey struct{}

// WithFence returns the context for the commands of a connection that belongs to an attempt. fence asks a tablet, and returns an error
// unless the attempt is the latest one of its job.
func WithFence(ctx context.Context, fence func() error) context.Context {
	return context.WithValue(ctx, fenceKey{}, fence)
}

// Fence returns the function of WithFence, or nil. Only the goroutine of the command may call it.
func Fence(ctx context.Context) func() error {
	fence, _ := ctx.Value(fenceKey{}).(func() error)
	return fence
}
