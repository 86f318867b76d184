package server

import (
	"maps"
	"slices"
	"strings"
	"sync"
)

// maxErrorCodes is the maximum number of error codes that are counted separately, as in Redis.
const maxErrorCodes = 128

// maxCode is the maximum length of an error code in bytes, as in Redis.
const maxCode = 32

// anyError is the code under which errors count that have none of their own.
var anyError = []byte("ERR")

// ownCodes are the codes that monitoring needs, so they count separately however many others scripts have made up.
var ownCodes = strings.Fields("BUSYGROUP BUSYKEY CLUSTERDOWN CROSSSLOT EXECABORT MOVED NOAUTH NOGROUP NOQUORUM NOSCRIPT OOM TRYAGAIN UNCERTAIN WRONGPASS WRONGTYPE")

// codeOf returns the first word of an error reply, or anyError if that is no code. A script can return any bytes as an error,
// and the code becomes a label of /metrics and a name in INFO.
func codeOf(reply []byte) []byte {
	word := reply[1:]
	end := slices.IndexFunc(word, func(c byte) bool {
		return c != '_' && c != '-' && c != '.' && (c < '0' || c > '9') && (c < 'A' || c > 'Z') && (c < 'a' || c > 'z')
	})
	if reply[0] != '-' || end < 1 || end > maxCode || word[end] != ' ' && word[end] != '\r' {
		return anyError
	}
	return word[:end]
}

// errorCounts counts error replies by their first word, the error code.
type errorCounts struct {
	mu sync.Mutex
	n  map[string]uint64
}

func (e *errorCounts) add(reply []byte) {
	word := codeOf(reply)
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.n == nil {
		e.n = map[string]uint64{}
	}
	if _, known := e.n[string(word)]; !known && len(e.n) >= maxErrorCodes && !slices.Contains(ownCodes, string(word)) {
		word = anyError
	}
	e.n[string(word)]++
}

func (e *errorCounts) load() map[string]uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.n)
}

func (e *errorCounts) reset() {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.n)
}
