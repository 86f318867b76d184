package standby

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/client"
)

// recordTimeout bounds the wait for the cluster, during which no keys are copied.
const recordTimeout = 10 * time.Second

// status keeps the record from which the cluster's status and metrics describe the standby. The methods of nil do nothing.
type status struct {
	cluster *backup.Cluster
	log     io.Writer

	present, stored admin.Standby
	failed          time.Time // of the latest update, if that has failed
}

// newStatus stores the first record.
func newStatus(ctx context.Context, c *backup.Cluster, first admin.Standby, log io.Writer) (*status, error) {
	s := &status{cluster: c, log: log, present: first, stored: first}
	if err := s.store(ctx, &first); err != nil {
		return nil, err
	}
	return s, nil
}

// announce records a moment before its changes are copied. So whenever the follower dies, the next one can tell whether its archive lacks
// changes that the cluster has. Other errors than those of the cluster's role are temporary.
func (s *status) announce(ctx context.Context, at time.Time) error {
	if at.UnixMilli() == s.stored.Latest() && s.failed.IsZero() {
		return nil
	}
	s.present.CopyingMillis = at.UnixMilli()
	err := s.store(ctx, &s.present)
	switch {
	case err == nil:
		s.stored, s.failed = s.present, time.Time{}
		return nil
	case client.Code(err) == client.ReadOnly || errors.Is(err, client.ErrNoAttempt):
		return err
	}
	s.failed = time.Now()
	return fmt.Errorf("%w (%w)", err, client.ErrUnreachable)
}

// update stores another problem at once, and another moment if that is due.
func (s *status) update(ctx context.Context, at time.Time, problem string, due bool) {
	if s == nil {
		return
	}
	s.present.TimeMillis, s.present.CopyingMillis, s.present.Problem = at.UnixMilli(), 0, problem
	if s.present == s.stored || !due && problem == s.stored.Problem || time.Since(s.failed) < recordTimeout {
		return
	}
	err := s.store(ctx, &s.present)
	if err == nil {
		s.stored, s.failed = s.present, time.Time{}
		return
	}
	if s.failed.IsZero() {
		fmt.Fprintf(s.log, "quord: %v; trying again\n", err)
	}
	s.failed = time.Now()
}

// end deletes the record, or notes a failure in it.
func (s *status) end(ctx context.Context, failed bool) error {
	if s == nil {
		return nil
	}
	var last *admin.Standby
	if failed {
		s.present.Ended, last = true, &s.present
	}
	if err := s.store(ctx, last); err != nil {
		return fmt.Errorf("%w\nthe target counts as a running standby until `quord restore --abandon`", err)
	}
	return nil
}

func (s *status) store(ctx context.Context, r *admin.Standby) error {
	limited, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	b, err := json.Marshal(r)
	if err == nil {
		_, err = s.cluster.Do(limited, "QUORD.BACKUP", "STANDBY", b)
	}
	if err == nil {
		return nil
	}
	if limited.Err() != nil && ctx.Err() == nil { // the call would say that it was interrupted
		err = fmt.Errorf("no node has answered within %v", recordTimeout)
		s.cluster.Next()
	}
	return fmt.Errorf("record the state of the standby: %w", err)
}
