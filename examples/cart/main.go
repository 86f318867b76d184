// Command cart is a shopping cart in the manner of Dynamo (DeCandia et al., SOSP 2007): it takes items on both sides of a
// partition.
//
// A cart is a hash from items to their numbers, in a keyspace that is always writable. Quord merges the increments of both
// sides when the partition ends, so the program has no code for conflicts.
package main

import (
	"context"
	_ "embed"
	"flag"
	"fmt"
	"html/template"
	"log"
	"net/http"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/examples/internal/app"
)

const (
	prefix  = "cart:"
	maxName = 100 // characters of the name of a cart or an item
)

//go:embed cart.html
var pageText string

var page = template.Must(template.New("cart").Parse(pageText))

func main() {
	listen := flag.String("listen", "127.0.0.1:8080", "the shop's `address`")
	app.Main("cart", func(ctx context.Context, db *redis.Client) error {
		// The same as `quord keyspace set cart: --writable always`.
		if err := app.Retry(ctx, func() error { return db.Do(ctx, "QUORD.KEYSPACE", "SET", "PREFIX", prefix, "WRITABLE", "always").Err() }); err != nil {
			return fmt.Errorf("make %s always writable: %w", prefix, err)
		}
		s, mux := shop{db}, http.NewServeMux()
		mux.Handle("GET /{$}", http.RedirectHandler("/carts/guest", http.StatusFound))
		mux.HandleFunc("GET /carts/{cart}", s.show)
		mux.HandleFunc("POST /carts/{cart}", s.change)
		return app.Serve(ctx, *listen, http.NewCrossOriginProtection().Handler(mux))
	})
}

type shop struct{ db *redis.Client }

func (s shop) show(w http.ResponseWriter, r *http.Request) {
	ctx, cart := r.Context(), r.PathValue("cart")
	var items map[string]string
	if err := app.Retry(ctx, func() (err error) { items, err = s.db.HGetAll(ctx, prefix+cart).Result(); return err }); err != nil {
		log.Print(err)
		http.Error(w, "The cart is unavailable.", http.StatusServiceUnavailable)
		return
	}
	if err := page.Execute(w, map[string]any{"Name": cart, "Items": items}); err != nil {
		log.Print(err)
	}
}

// change adds one piece of the item in the form's field "add", or removes all of the item in "remove".
func (s shop) change(w http.ResponseWriter, r *http.Request) {
	cart, add, remove := r.PathValue("cart"), r.PostFormValue("add"), r.PostFormValue("remove")
	if !isName(cart) || !isName(add+remove) || add != "" && remove != "" {
		http.Error(w, fmt.Sprintf("Add or remove one item. Its name and that of the cart have 1 to %d characters.", maxName), http.StatusBadRequest)
		return
	}
	// Each is a single command: a transaction or a script would need the leader.
	var err error
	if add != "" {
		err = s.db.HIncrBy(r.Context(), prefix+cart, add, 1).Err()
	} else {
		err = s.db.HDel(r.Context(), prefix+cart, remove).Err()
	}
	if err != nil { // the write was under way when a node was lost, and repeating it could add two pieces
		log.Print(err)
		http.Error(w, "The cart may not have changed. Look at it before you try again.", http.StatusServiceUnavailable)
		return
	}
	http.Redirect(w, r, "/carts/"+url.PathEscape(cart), http.StatusSeeOther)
}

func isName(s string) bool {
	return s != "" && utf8.ValidString(s) && utf8.RuneCountInString(s) <= maxName && !strings.ContainsFunc(s, unicode.IsControl)
}
