package store

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// ErrFormat0 is wrapped by the error of Open if commit 6c19df5 has written the directory.
var ErrFormat0 = errors.New("the directory is of format 0")

// format0SecretLen is the size of the journal's secret in format 0, where each value begins with a byte for its kind.
const format0SecretLen = secretLen + 1

// refuseFormat0 returns an error if the directory is of format 0. Its FORMAT file is the same as in format 1, so the
// size of the secret has to tell. Pebble is opened read-only, because an ordinary Open writes a new manifest.
func (s *Store) refuseFormat0() error {
	if readFormat(s.bareFS, s.bareFS.PathJoin(s.cfg.Dir, FormatFile)) != nil {
		return nil // the directory is new, or checkFormat refuses it
	}
	if s.files.HasStamp() {
		return nil // format 0 has no stamp, and to open Pebble would replay its manifest once more
	}
	old := false
	// If this fails, the ordinary Open meets the same problem, and explains it.
	_ = guard(func() error {
		db, err := pebble.Open(s.cfg.Dir, &pebble.Options{
			FS: s.bareFS, ReadOnly: true, DisableWAL: true, Lock: s.lock, Logger: probeLogger{},
			EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}},
		})
		if err != nil {
			return err
		}
		value, closer, err := db.Get([]byte{secretKey})
		if err == nil {
			_, damage := verify([]byte{secretKey}, value, format0SecretLen)
			old = damage == nil && len(value) == format0SecretLen
			err = closer.Close()
		}
		return errors.Join(err, db.Close())
	})
	if !old {
		return nil
	}
	return fmt.Errorf("%w (commit 6c19df5), which this build does not serve; nothing in it was changed: "+
		"start a new cluster in new directories, and copy the data with tools/migrate-format0.sh (see CHANGELOG.md, Upgrade steps from format 0)", ErrFormat0)
}

// probeLogger drops the messages of a read-only Pebble, which has no background work.
type probeLogger struct{}

func (probeLogger) Infof(string, ...any)  {}
func (probeLogger) Errorf(string, ...any) {}

func (probeLogger) Fatalf(format string, args ...any) { panic(fmt.Errorf(format, args...)) }
