package sim

import (
	"strings"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// ColdStore is a kv.Fetcher that finds the reads for which a worker would wait. After Forget, it has only those records and elements in
// memory that were fetched.
type ColdStore struct {
	kv.Store
	// Waited lists the keys that were read from the disk outside of a fetch.
	Waited []string
	// Fetched is set by each fetch.
	Fetched bool
	// Widest is the largest number of jobs in one fetch.
	Widest   int
	inMemory map[string]bool
	lengths  map[string]bool // the plain strings of which only the length was fetched
}

// Largest must end the name of the largest collection. Each status reads its record, so a real store keeps that in memory.
const Largest = "hash"

// Forget drops all data from memory, and empties Waited.
func (s *ColdStore) Forget() {
	s.inMemory, s.lengths, s.Waited = map[string]bool{}, map[string]bool{}, nil
}

// Cold implements kv.Fetcher.
func (s *ColdStore) Cold() bool { return s.inMemory != nil }

// Cached implements kv.Fetcher.
func (s *ColdStore) Cached(key []byte) ([]byte, bool) {
	value, err := s.Store.Get(key)
	if area, _, isData := record.AreaOf(key); err != nil || !isData || area > record.Element || !s.Cold() || s.inMemory[string(key)] {
		return value, true
	}
	return nil, false
}

// Get implements kv.Reader.
func (s *ColdStore) Get(key []byte) ([]byte, error) {
	if _, cached := s.Cached(key); !cached && !strings.HasSuffix(string(key), Largest) {
		s.Waited = append(s.Waited, string(key))
	}
	return s.Store.Get(key)
}

// GetOrLength implements kv.LengthReader.
func (s *ColdStore) GetOrLength(key []byte) (value []byte, length int, err error) {
	if s.lengths[string(key)] {
		return valueOrLength(s.Store, key)
	}
	value, err = s.Get(key)
	return value, 0, err
}

// valueOrLength is kv.LengthReader for a store that knows the length of every plain string.
func valueOrLength(r kv.Reader, key []byte) (value []byte, length int, err error) {
	if value, err = r.Get(key); err == nil && statemachine.IsPlainString(key, value) {
		return nil, len(value), nil
	}
	return value, 0, err
}

// Fetch implements kv.Fetcher.
func (s *ColdStore) Fetch(jobs int, job func(kv.Reader, int)) {
	s.Widest = max(s.Widest, jobs)
	for i := range jobs {
		s.Fetched = true
		job(fetchingState{s.Store, s}, i)
	}
}

type fetchingState struct {
	kv.Reader
	of *ColdStore
}

func (f fetchingState) Get(key []byte) ([]byte, error) {
	f.of.inMemory[string(key)] = true
	return f.Reader.Get(key)
}

func (f fetchingState) GetOrLength(key []byte) (value []byte, length int, err error) {
	if value, length, err = valueOrLength(f.Reader, key); length > 0 {
		f.of.lengths[string(key)] = true
	} else {
		f.of.inMemory[string(key)] = true
	}
	return value, length, err
}
