package client

import (
	"context"
	"errors"
	"time"
)

// ErrInterrupted is returned when a context has ended.
var ErrInterrupted = errors.New("interrupted")

// Pause waits for a time. It returns ErrInterrupted if ctx ends first.
func Pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ErrInterrupted
	case <-time.After(d):
		return nil
	}
}
