package node

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/replica/recovery"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// Survivors are the data directories of stopped nodes after the permanent loss of a majority. While they are open, no
// node can start from them.
type Survivors struct {
	// Dirs describes the directories, and Plan their recovery.
	Dirs []recovery.Directory
	Plan *recovery.Plan

	stores []*store.Store
}

// OpenSurvivors reads the directories and plans the recovery. If partly is true, an interrupted recovery can continue
// without some of its directories. The caller must call Close.
func OpenSurvivors(dirs []string, partly bool) (*Survivors, error) {
	s := &Survivors{}
	for _, dir := range dirs {
		if err := s.open(dir); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	if partly {
		for i := range s.Dirs {
			s.Dirs[i].Partners = nil
		}
	}
	var cluster ident.ClusterID
	rand.Read(cluster[:]) //nolint:errcheck // never fails
	var err error
	s.Plan, err = recovery.Make(s.Dirs, core.System, cluster)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Survivors) open(dir string) error {
	key, fresh, err := loadKey(dir)
	if err != nil {
		return err
	}
	if fresh || key == nil {
		return fmt.Errorf("%s holds no node of a cluster: give the --dir of a stopped node", dir)
	}
	st, err := store.Open(store.Config{Dir: filepath.Join(dir, storeDir), Vital: firstVital, LastVital: lastVital})
	if errors.Is(err, store.ErrInUse) {
		return fmt.Errorf("the node of %s is running: stop it first; `quord recover --tablet` is for running nodes: %w", dir, err)
	}
	if err != nil {
		return err
	}
	s.stores = append(s.stores, st)
	pub := key.Public().(ed25519.PublicKey) //nolint:forcetypeassert // guaranteed by package ed25519
	d, err := recovery.ReadDirectory(dir, ident.NodeOf(pub), st, core.System)
	if err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	s.Dirs = append(s.Dirs, d)
	return nil
}

// Recover executes the plan. If it is interrupted, it can be repeated with the same directories. It calls done after
// each directory.
func (s *Survivors) Recover(done func(dir string)) error {
	for i, st := range s.stores {
		w := recovery.BeginRecovery(s.Dirs)
		err := skipBoots(st, recovery.LastBoot(s.Dirs, s.Dirs[i].Node)>>membership.BootBits, w)
		if err == nil {
			err = commit(st, w)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.Dirs[i].Name, err)
		}
	}
	stores := make([]kv.Store, len(s.stores))
	for i, st := range s.stores {
		stores[i] = st
	}
	p, err := recovery.Recover(s.Plan, s.Dirs, stores, core.SystemMachine(), func(i int) bool {
		done(s.Dirs[i].Name)
		return true
	})
	if err != nil {
		return fmt.Errorf("%w (run `quord recover` again with the same directories)", err)
	}
	s.Plan = p
	return nil
}

// spareBoots is the number of starts that are skipped after the last one that a survivor knows.
const spareBoots = 16

// skipBoots raises the boot counter, so that the next start of the node has a higher number than all starts that other
// nodes know. A directory restored from a backup may have a lower counter.
func skipBoots(s kv.Store, known uint64, w *kv.Write) error {
	own, err := readBoot(s)
	if err != nil {
		return err
	}
	w.State = append(w.State, kv.Op{Kind: kv.Set, Key: bootKey, Value: binary.BigEndian.AppendUint64(nil, max(own, known)+spareBoots)})
	return nil
}

// Close closes the directories.
func (s *Survivors) Close() (err error) {
	for _, st := range s.stores {
		err = errors.Join(err, st.Close())
	}
	s.stores = nil
	return err
}
