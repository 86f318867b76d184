package web

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/front/server"
)

const (
	maxLogins     = 1024
	loginLifetime = 12 * time.Hour
)

// logins holds the logins of this node. A login ends after loginLifetime, with any change of its user, or when
// maxLogins newer ones exist.
type logins struct {
	mu  sync.Mutex
	all []login // guarded by mu: the oldest first
}

type login struct {
	// digest is the hash of the token, so the time of a comparison tells nothing about it.
	digest  [sha256.Size]byte
	visitor *server.Visitor
	began   time.Time
}

func withToken(token string) func(login) bool {
	digest := sha256.Sum256([]byte(token))
	return func(l login) bool { return l.digest == digest }
}

// add returns the token of a new login.
func (l *logins) add(v *server.Visitor) (token string) {
	token = rand.Text()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = keepLast(append(l.all, login{sha256.Sum256([]byte(token)), v, time.Now()}), maxLogins)
	return token
}

// find returns the visitor of a login, or nil and the reason why the login has ended. Without a token there is no reason.
func (l *logins) find(token string) (v *server.Visitor, ended string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch i := slices.IndexFunc(l.all, withToken(token)); {
	case token == "":
		return nil, ""
	case i < 0:
		return nil, fmt.Sprintf("the node has restarted, or has had %d newer logins", maxLogins)
	case l.all[i].visitor.Outdated():
		return nil, fmt.Sprintf("the user %s was changed or deleted", display(l.all[i].visitor.Name()))
	case time.Since(l.all[i].began) > loginLifetime:
		return nil, fmt.Sprintf("it lasts for %.0f hours", loginLifetime.Hours())
	default:
		return l.all[i].visitor, ""
	}
}

func (l *logins) remove(token string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = slices.DeleteFunc(l.all, withToken(token))
}

// keepLast returns the last n elements of a list.
func keepLast[T any](list []T, n int) []T { return list[max(len(list)-n, 0):] }
