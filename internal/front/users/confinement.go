package users

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/acl"
	"github.com/quorddb/quord/internal/redis/command"
)

// Under format.ConfinedUsers, a user has the rights that command.Confine leaves. The registry keeps the rules as they were written, so
// the raise changes no stored user, and the users of an old backup are confined too.

// adopt makes a stored user the present version of its account.
func (d *Directory) adopt(a *Account, s acl.Stored, confines bool) {
	written := d.parse(s)
	a.Limiter.SetShare((time.Duration(s.Limits.Work) * time.Microsecond).Seconds())
	if !confines {
		a.setConfined(written, written, s)
		return
	}
	u, err := command.Confine(written)
	if err != nil {
		d.cfg.Log.Error("the rules of a user are too long to be confined, so its clients are refused: shorten them", "user", a.Name, "error", err)
		u = command.RuleTable().NewUser()
	}
	a.setConfined(written, u, s)
}

// Warnings names the users who will lose a command when the format is raised, each with the command that prevents it.
func (d *Directory) Warnings() (warnings []string) {
	s := d.state.Load()
	if s.confines {
		return nil
	}
	for _, stored := range s.stored.List {
		a := s.accounts[string(stored.Name)]
		u, who := a.Now().Written, fmt.Sprintf("from format %d on, the user %s", format.ConfinedUsers.Since, a.Name)
		confined, err := command.Confine(u)
		if err != nil {
			warnings = append(warnings, who+" cannot log in, because its rules become too long: shorten them")
		} else if rules := command.RulesToKeep(u, confined); len(rules) > 0 {
			warnings = append(warnings, who+" loses administrative commands of Quord. If it needs them, run: "+setUser(a.Name, rules))
		}
	}
	return warnings
}

// Remedy returns a sentence for the refusal of a command that only the confinement denies, or "".
func (a *Account) Remedy(database uint8, args [][]byte) string {
	v, spec := a.Now(), command.Resolve(args)
	if v.Written == v.User || spec == nil || spec.CheckRights(&v.Written.Rights, database, args).Reason != acl.Allowed {
		return ""
	}
	need := "a user who is denied an administrative command of Redis needs the rule +" + spec.FullName()
	if spec.Name == "quord.backup" {
		need = "it needs the rules +quord.backup and %R~*, in all databases"
	}
	return fmt.Sprintf(". From format %d on, %s: add that with ACL SETUSER", format.ConfinedUsers.Since, need)
}

// setUser returns an ACL SETUSER with the quotes that a shell needs.
func setUser(name string, rules []string) string {
	line := "ACL SETUSER"
	for _, word := range append([]string{name}, rules...) {
		if strings.Trim(word, "abcdefghijklmnopqrstuvwxyz0123456789+-._") != "" {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		line += " " + word
	}
	return line
}
