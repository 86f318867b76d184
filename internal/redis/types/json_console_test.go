package types_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/quorddb/quord"
	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/internal/cli/client"
)

// The console opens a document level by level, whatever its names hold.
func TestTheConsoleShowsADocumentAsATree(t *testing.T) {
	port, err := freeport.Take(nil)
	must(t, err)
	console := fmt.Sprint("127.0.0.1:", port)
	node, err := quord.Open(t.Context(), quord.Config{Dir: t.TempDir(), Settings: map[string]string{"http-addr": console}})
	must(t, err)
	defer func() { must(t, node.Close()) }()
	k := &keys{t: t, client: client.New(client.Login{Addr: node.Addr(), Protocol: 3}, patience)}
	defer k.client.Close()
	k.do("JSON.SET", "d", "$", `{"<b>\"]\n":["\u202e<i>"`+strings.Repeat(",1.5", 9999)+`],"none":{}}`)

	path := ""
	for _, want := range []string{
		`1 of 1: {$ object 40029  $}`,
		`2 of 2: {"<b>\"]\n" array 40006  $["<b>\"]\n"]}`,
		`100 of 10000: {0 string 8 "\u202e<i>" }`,
	} {
		query := url.Values{"id": {base64.RawURLEncoding.EncodeToString([]byte("d"))}, "path": {path}}
		reply, err := http.Get("http://" + console + "/console/value?" + query.Encode())
		must(t, err)
		var level struct {
			Length int
			Nodes  []struct {
				Name, Type string
				Bytes      int
				Text, Path string
			}
		}
		err = json.NewDecoder(reply.Body).Decode(&level)
		must(t, reply.Body.Close())
		if err != nil || len(level.Nodes) == 0 {
			t.Fatalf("at %s: %s, %v", path, reply.Status, err)
		}
		if got := fmt.Sprintf("%d of %d: %v", len(level.Nodes), level.Length, level.Nodes[0]); got != want {
			t.Errorf("at %s: %s, want %s", path, got, want)
		}
		path = level.Nodes[0].Path
	}
}
