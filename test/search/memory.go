package search

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
)

// indexBytes returns the memory of the index in one replica of each tablet, as FT.INFO reports it.
func indexBytes(ctx context.Context, s *server) (float64, error) {
	const name = "total_index_memory_sz_mb"
	info, err := s.client.Do(ctx, "FT.INFO", hnsw).Slice()
	if err != nil {
		return 0, fmt.Errorf("FT.INFO: %w", err)
	}
	i := slices.IndexFunc(info, func(element any) bool { return element == name })
	if i < 0 || i+1 == len(info) {
		return 0, fmt.Errorf("FT.INFO has no %s", name)
	}
	mebibytes, err := strconv.ParseFloat(fmt.Sprint(info[i+1]), 64)
	return mebibytes * (1 << 20), err
}

// accounted matches the sum in a report of pprof.
var accounted = regexp.MustCompile(`accounting for (\d+)B`)

// heapOfIndex returns the live memory that the packages of search have allocated in a single node, by its heap profile. The profile has
// samples, so it is a few percent off at 100 MB. The size of the whole heap tells less, because the store's caches grow by themselves.
func heapOfIndex(ctx context.Context, s *server) (float64, error) {
	if err := s.do(ctx, "MEMORY", "PURGE"); err != nil { // the profile is that of the latest collection
		return 0, err
	}
	profile, code, err := s.quord.Nodes[0].HTTP(ctx, "/debug/pprof/heap")
	if err != nil {
		return 0, err
	}
	if code != http.StatusOK {
		return 0, fmt.Errorf("the heap profile has the status %d: %.200s", code, profile)
	}
	path := filepath.Join(s.quord.Dir, "heap.pprof")
	if err := os.WriteFile(path, profile, 0o644); err != nil {
		return 0, err
	}
	report, err := exec.CommandContext(ctx, "go", "tool", "pprof", "-top", "-unit=B", "-nodefraction=0",
		"-focus=internal/redis/search/", "-ignore=internal/storage/", path).CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("go tool pprof: %w: %.500s", err, report)
	}
	if sum := accounted.FindSubmatch(report); sum != nil {
		return strconv.ParseFloat(string(sum[1]), 64)
	}
	return 0, nil // a small index may have no sample
}
