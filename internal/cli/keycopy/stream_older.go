package keycopy

import (
	"context"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// Streams have released entries and idempotent producers since Redis 8.8, and since format 3 of Quord. An older target gets the rest of
// such a stream. Its released entries belong to the consumer with an empty name there, from which any other can claim them at once.

// buildReleased returns the command of Key.Build for a pending entry without a consumer.
func buildReleased(group, id, deliveries string) []string {
	return []string{"XNACK", group, "FAIL", "IDS", "1", id, "RETRYCOUNT", deliveries, "FORCE"}
}

// olderBuild returns the commands of Key.Build for an older target, and whether they differ.
func olderBuild(build [][]string) (older [][]string, differs bool) {
	for _, words := range build {
		switch released := len(buildReleased("", "", "")); {
		case words[0] == "XNACK" && len(words) == released:
			older, differs = append(older, []string{"XCLAIM", words[1], "", "0", words[5], "TIME", "0", "RETRYCOUNT", words[7], "FORCE", "JUSTID"}), true
		case words[0] == "XCFGSET", isMessage(words):
			differs = true
		default:
			older = append(older, words)
		}
	}
	return older, differs
}

// forOlderStreams returns a stream, or a part of one, in a form that the server takes.
func (w *Writer) forOlderStreams(ctx context.Context, k *Key) (*Key, error) {
	older, differs := *k, false
	if k.IsPayload() {
		plain, err := rdb.PlainPayload([]byte(k.Elements[0]), maxPayload)
		if differs = err == nil && string(plain) != k.Elements[0]; differs { // the server tells of a damaged payload
			older.Elements = []string{string(plain)}
		}
	} else if older.Build, differs = olderBuild(k.Build); older.Build == nil {
		older.Build = [][]string{} // it is still no payload
	}
	if !differs {
		return k, nil
	}
	if releases, err := w.releases(ctx, k.Name); releases || err != nil {
		return k, err
	}
	if k.HasMessages() {
		w.lose(k.Name, errOlderTarget)
	}
	return &older, nil
}

// releases reports whether the server has XNACK. It asks once, with a mode that changes nothing.
func (w *Writer) releases(ctx context.Context, name string) (bool, error) {
	if w.hasXNack != nil {
		return *w.hasXNack, nil
	}
	replies, err := w.Ask(ctx, w.database, [][]any{{"XNACK", name, "", "NONE", "IDS", "1", "0-1"}})
	if err != nil || len(replies) == 0 { // a dry run has no replies
		return true, err
	}
	answer := fmt.Sprint(replies[0])
	has := strings.HasPrefix(answer, "NOGROUP") || strings.HasPrefix(answer, "WRONGTYPE") || strings.HasPrefix(answer, "ERR mode")
	if !has && !strings.HasPrefix(answer, "ERR ") && !strings.HasPrefix(answer, "NOPERM") {
		return false, fmt.Errorf("key %q: answer to XNACK: %s", name, answer)
	}
	w.hasXNack = &has
	return has, nil
}
