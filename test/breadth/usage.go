package breadth

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// usage is the work of a server since its start.
type usage struct {
	cpu     time.Duration
	written int64 // bytes, to files
	forked  bool  // a child is running; cpu lacks its time until it has ended
}

// usage reads the work of the server and of the children that have ended (proc(5)).
func (s *server) usage() (u usage, err error) {
	dir := filepath.Join("/proc", strconv.Itoa(s.pid))
	stat, err1 := os.ReadFile(filepath.Join(dir, "stat"))
	written, err2 := cluster.ProcessField(filepath.Join(dir, "io"), "write_bytes:")
	if err := errors.Join(err1, err2); err != nil {
		return u, err
	}
	const utime, cstime = 11, 14 // counted after the name, which may contain spaces
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if len(fields) <= cstime {
		return u, fmt.Errorf("%s/stat has only %d fields", dir, len(fields))
	}
	for _, field := range fields[utime : cstime+1] {
		hundredths, err := strconv.Atoi(field)
		if err != nil {
			return u, fmt.Errorf("%s/stat: %w", dir, err)
		}
		u.cpu += time.Duration(hundredths) * 10 * time.Millisecond
	}
	temporary, _ := filepath.Glob(filepath.Join(s.dir, "temp-rewriteaof-*")) // the pattern is valid
	u.written, u.forked = written, s.forks && temporary != nil
	return u, nil
}

// settle waits until the server has finished its checkpoints, compactions and rewrites of its log, and has then been idle for a while. It
// returns for how long the server has worked meanwhile.
func (s *server) settle(ctx context.Context, idle time.Duration) (worked time.Duration, u usage, err error) {
	const interval = 250 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, 10*patience)
	defer cancel()
	u, err = s.usage()
	for rested := time.Duration(0); err == nil && rested < idle; {
		before := u
		if err = workload.Sleep(ctx, interval); err == nil {
			u, err = s.usage()
		}
		if rested += interval; u.forked || u.cpu-before.cpu >= interval/8 {
			worked, rested = worked+interval, 0
		}
	}
	return worked, u, err
}
