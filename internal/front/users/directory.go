package users

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/front/quota"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
)

// Store changes the users in the registry.
type Store interface {
	// ChangeUsers returns when this node has adopted the change. After acl.ErrOutdated it has adopted the newer users.
	ChangeUsers(ctx context.Context, change acl.Change) error
	// Format returns the format of the cluster.
	Format() format.Number
}

// Config holds the settings of a Directory.
type Config struct {
	// Password is this node's own password for the default user; "" means none.
	Password string
	// Replaced are hashes of the default user that are older than Password. While that user has one of them, Password takes their
	// place at this node. A new password has a new salt, so CONFIG SET requirepass always ends that.
	Replaced []string
	// RedisRules takes all rules as written for Redis: a change stores the result of command.ConfineAsInRedis.
	RedisRules bool
	Store      Store
	Log        *slog.Logger
}

// Directory holds the users at one node.
type Directory struct {
	// Refusals is the ACL LOG.
	Refusals Log

	cfg     Config
	checker *auth.Checker
	ownSum  auth.Sum
	ownHash func() string // the slow hash of Config.Password

	mu    sync.Mutex // held while state is replaced
	state atomic.Pointer[state]
}

// state holds the users at one revision. It never changes.
type state struct {
	stored      acl.Users
	requirePass string // the slow hash in the parameter
	accounts    map[string]*Account
	confines    bool // the format has format.ConfinedUsers
}

// Account is a user through all its changes.
type Account struct {
	Name string
	// Limiter enforces Version.Limits.Work.
	Limiter quota.Limiter

	created uint64 // acl.Stored.Created
	version atomic.Pointer[Version]
}

// Version is a user between two changes.
type Version struct {
	*acl.User
	// Caller is the argument with which a script carries the rights (eval.Spec.Restricted).
	Caller []byte
	// Deleted is set for the last version of a deleted user, which has no rights.
	Deleted bool
	// Written is the user as its rules say. It differs from User only under format.ConfinedUsers.
	Written *acl.User
	Limits  acl.Limits

	revision  uint64
	passwords *auth.Passwords
	later     atomic.Pointer[auth.Passwords] // see laterPasswords
}

// Now returns the present version of the user.
func (a *Account) Now() *Version { return a.version.Load() }

// set makes a user that the registry lacks the present version.
func (a *Account) set(u *acl.User) { a.setConfined(u, u, acl.Stored{}) }

// setConfined makes a stored user the present version. u may have fewer rights than the written one. Unchanged passwords stay remembered.
func (a *Account) setConfined(written, u *acl.User, s acl.Stored) {
	v := &Version{User: u, Written: written, Caller: command.Caller(a.Name, &u.Rights), Limits: s.Limits, revision: s.Revision, passwords: auth.NewPasswords(u.Passwords)}
	if before := a.Now(); before != nil && slices.Equal(before.Passwords, u.Passwords) {
		v.passwords = before.passwords
	}
	a.version.Store(v)
}

// initialDefault returns the default user before its first change.
func initialDefault(requirePass string) *acl.User {
	u, err := command.RuleTable().Parse("on nopass ~* &* +@all")
	if err != nil {
		panic("users: " + err.Error())
	}
	if requirePass != "" {
		u.NoPassword, u.Passwords = false, []string{requirePass}
	}
	return u
}

// Rescuer returns an account with all rights that no change affects.
func Rescuer() *Account {
	a := &Account{Name: acl.Default}
	a.set(initialDefault(""))
	return a
}

// New returns a Directory that has only the default user.
func New(cfg Config) *Directory {
	d := &Directory{
		cfg: cfg, checker: auth.NewChecker(), ownSum: sha256.Sum256([]byte(cfg.Password)),
		ownHash: sync.OnceValue(func() string { return auth.Hash(cfg.Password) }),
	}
	d.state.Store(&state{accounts: map[string]*Account{acl.Default: Rescuer()}})
	return d
}

// SetRequirePass adopts the parameter requirepass. It has no effect once the registry has the default user.
func (d *Directory) SetRequirePass(hash string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := *d.state.Load()
	if s.requirePass == hash || s.stored.Of(acl.Default).Revision != 0 {
		return
	}
	s.requirePass = hash
	s.accounts[acl.Default].set(initialDefault(hash))
	d.state.Store(&s)
}

// Adopt adopts the users of the registry, which has the format f. It returns the accounts that it has changed or deleted.
func (d *Directory) Adopt(stored acl.Users, f format.Number) (changed map[*Account]bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.state.Load()
	confines := f.Has(format.ConfinedUsers)
	if stored.Revision == before.stored.Revision && confines == before.confines {
		return nil
	}
	next := &state{stored: stored, requirePass: before.requirePass, confines: confines, accounts: map[string]*Account{acl.Default: before.accounts[acl.Default]}}
	changed = map[*Account]bool{}
	for _, s := range stored.List {
		a := before.accounts[string(s.Name)]
		switch {
		case a == nil || a.created != s.Created && a.Name != acl.Default:
			a = &Account{Name: string(s.Name), created: s.Created}
			d.adopt(a, s, confines)
		case a.Now().revision != s.Revision || confines != before.confines && !a.Now().All():
			d.adopt(a, s, confines)
			changed[a] = true
		}
		next.accounts[a.Name] = a
	}
	for name, a := range before.accounts {
		if next.accounts[name] != a {
			none := command.RuleTable().NewUser()
			a.version.Store(&Version{User: none, Written: none, Caller: command.Caller(name, &none.Rights), Deleted: true, passwords: auth.NewPasswords(nil)})
			changed[a] = true
		}
	}
	d.state.Store(next)
	return changed
}

// parse returns a stored user. If this version cannot read it, the user is disabled and has no rights.
func (d *Directory) parse(s acl.Stored) *acl.User {
	u, err := command.RuleTable().Parse(string(s.Text))
	if err != nil {
		d.cfg.Log.Error("this version does not understand the rules of a user, and refuses its clients", "user", string(s.Name), "error", err)
		return command.RuleTable().NewUser()
	}
	return u
}

// Find returns the account with a name, or nil.
func (d *Directory) Find(name string) *Account { return d.state.Load().accounts[name] }

// All returns the accounts, ordered by name.
func (d *Directory) All() []*Account {
	return slices.SortedFunc(maps.Values(d.state.Load().accounts), func(a, b *Account) int { return strings.Compare(a.Name, b.Name) })
}

// FirstEnabled returns the first enabled account among some names, or nil.
func (d *Directory) FirstEnabled(names []string) *Account {
	for _, name := range names {
		if a := d.Find(name); a != nil && a.Now().Enabled {
			return a
		}
	}
	return nil
}

// TakesAnyPassword reports whether a version of a user needs no password at this node.
func (d *Directory) TakesAnyPassword(name string, v *Version) bool {
	return v.NoPassword && (name != acl.Default || d.cfg.Password == "")
}

// Attempt describes a login for an auth.Throttle.
func (d *Directory) Attempt(from netip.Prefix, name, password string) auth.Attempt {
	attempt := auth.Attempt{From: from, User: name, Password: password}
	if a := d.Find(name); a != nil {
		attempt.Revision = a.Now().revision
	}
	return attempt
}

// NoPassword reports whether the default user accepts any password at this node.
func (d *Directory) NoPassword() bool {
	return d.cfg.Password == "" && d.Find(acl.Default).Now().NoPassword
}

// Open reports whether new connections are logged in as the default user.
func (d *Directory) Open() bool {
	v := d.Find(acl.Default).Now()
	return d.cfg.Password == "" && v.NoPassword && v.Enabled
}

// Login returns the account with a name and a password, or nil. It gives up if ctx ends or gone is closed.
func (d *Directory) Login(ctx context.Context, name, password []byte, from netip.Prefix, gone <-chan struct{}) *Account {
	accounts, sum := d.state.Load().accounts, sha256.Sum256(password)
	a, passwords := accounts[string(name)], auth.NewPasswords(nil)
	isDefault := string(name) == acl.Default
	if a != nil {
		switch v := a.Now(); {
		case !v.Enabled:
		case isDefault && d.replaces(v.User):
			if auth.Equal(sum, d.ownSum) {
				return a
			}
			passwords = d.laterPasswords(v)
		case !v.NoPassword:
			passwords = v.passwords
		case !isDefault || d.cfg.Password == "" || auth.Equal(sum, d.ownSum):
			return a
		}
	}
	right, complete := passwords.Known(sum)
	if !right && complete && (isDefault || len(accounts) == 1) { // a quick refusal reveals no name
		return nil
	}
	if right || d.checker.Check(ctx, passwords, sum, from, gone) {
		return a
	}
	return nil
}

// withOwnPassword returns a user as this node's clients meet it: the default user may need the node's own password.
func (d *Directory) withOwnPassword(name string, u *acl.User) *acl.User {
	if name != acl.Default || !u.NoPassword || d.cfg.Password == "" {
		return u
	}
	own := *u
	own.NoPassword, own.Passwords = false, []string{d.ownHash()}
	return &own
}
