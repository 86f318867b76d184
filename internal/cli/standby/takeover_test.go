package standby

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/archive"
)

// withMessages returns a standby with a paused follower. Its status has the latest beat of a takeover.
func withMessages() *fakeNode {
	n, beat := new(fakeNode), 0
	n.answer = func(command string) string {
		const record = "+standby %2 +period :1 +paused #t"
		_, _ = fmt.Sscanf(command, `QUORD.STANDBY ASK {"request":0,"beat":%d`, &beat) // other commands leave it
		switch {
		case command == "QUORD.STANDBY ASK null":
			beat = 0
		case command == "QUORD.STATUS" && beat == 0:
			return "%1 +backups %1 " + record
		case command == "QUORD.STATUS":
			return fmt.Sprint("%1 +backups %2 ", record, " +promotion %1 +beat :", beat)
		case strings.HasPrefix(command, "QUORD.STANDBY"):
			return "*2 :1 :1"
		}
		return ""
	}
	return n
}

// A follower in a crash loop would otherwise end each promotion that takes longer than one of its lives.
func TestNoFollowerStartsWhileAPromotionReadsTheArchive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, unreadable := withMessages(), errors.New("the archive is unreadable")
		p := Promotion{Login: n.login(), Progress: n.progress(), Plan: func() (*archive.Plan, error) {
			for range 3 {
				if _, err := Follow(t.Context(), n.login(), nil, Options{}, 0); !errors.Is(err, errTakeover) {
					t.Errorf("a follower starts with %v", err)
				}
				time.Sleep(time.Minute)
			}
			return nil, unreadable
		}}
		if _, err := p.Promote(t.Context()); !errors.Is(err, unreadable) {
			t.Errorf("the promotion returns %v", err)
		}
		began := time.Now()
		if err := yieldToTakeover(t.Context(), n.connect(t)); err != nil || time.Since(began) > 0 {
			t.Errorf("after the failed promotion, a follower gets %v after %v", err, time.Since(began))
		}
	})
}

// A promotion that was killed must not stop the standby for ever.
func TestAFollowerStartsAfterADeadPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := withMessages()
		c := n.connect(t)
		err := errors.Join(tell(t.Context(), c, asking, &admin.Promotion{Beat: 7}), yieldToTakeover(t.Context(), c))
		if err != nil || !n.got("ASK null") {
			t.Errorf("the follower gets %v after:\n%s", err, n.commands)
		}
	})
}

// A follower may have started just before the promotion has announced itself. It goes on only if that promotion has died.
func TestAFollowerBeginsNoAttemptDuringATakeover(t *testing.T) {
	for _, lives := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			n := withMessages()
			stop, err := announceTakeover(t.Context(), n.connect(t))
			if err != nil {
				t.Fatal(err)
			}
			if lives {
				defer stop()
			} else {
				stop()
				if err := tell(t.Context(), n.connect(t), asking, &admin.Promotion{Beat: 7}); err != nil {
					t.Fatal(err)
				}
			}
			f := &follower{Target: &Target{status: &status{cluster: n.connect(t)}}, plain: n.connect(t), begun: !lives}
			err = f.prepare(t.Context(), time.UnixMilli(7))
			if f.overtaken != lives || (err != nil) != lives || n.got("QUORD.ATTEMPT") {
				t.Errorf("the promotion lives: %t; the follower gets %v after:\n%s", lives, err, n.commands)
			}
		})
	}
}

// Each life of a follower in a crash loop may answer, so the promotion would wait for ever.
func TestAPromotionGivesUpAFollowerThatRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, began := new(fakeNode), time.Now()
		var request, beat int
		n.answer = func(command string) string {
			_, _ = fmt.Sscanf(command, `QUORD.STANDBY ASK {"request":%d,"beat":%d`, &request, &beat) // other commands leave them
			switch lives := time.Since(began) / time.Minute; {
			case lives > 2:
				return "-ERR the promotion still waits"
			case command == "QUORD.STATUS":
				return fmt.Sprintf("%%1 +backups %%2 +standby %%2 +period :1 +started_ms :%d +promoting %%2 +request :%d +beat :%d", 1+lives, request, beat)
			case strings.HasPrefix(command, "QUORD.STANDBY"):
				return "*2 :1 :1"
			}
			return ""
		}
		_, err := (&Promotion{Login: n.login(), Progress: n.progress()}).Promote(t.Context())
		wantError(t, err, "want SOURCE")
		if waited := time.Since(began); waited < time.Minute {
			t.Errorf("the promotion has given up a living follower after %v", waited)
		}
	})
}

// A follower whose node is slow has seen only one beat when the time of silence is over. It must not take a living promotion for dead.
func TestASlowFollowerYieldsToATakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, beat := new(fakeNode), 0
		n.answer = func(command string) string {
			if command != "QUORD.STATUS" {
				return ""
			}
			time.Sleep(2 * silence)
			beat++
			return fmt.Sprint("%1 +backups %1 +promotion %1 +beat :", beat)
		}
		if err := yieldToTakeover(t.Context(), n.connect(t)); !errors.Is(err, errTakeover) {
			t.Errorf("the follower gets %v after:\n%s", err, n.commands)
		}
	})
}
