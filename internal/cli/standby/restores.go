package standby

import "github.com/quorddb/quord/internal/serving/promotion"

// abandonRestores gives up the unfinished restores of a standby. Otherwise their commands would continue them after the promotion, even without
// --replace, and the cluster would take no backups.
func abandonRestores(h host, t *promotion.Terms) error {
	records, err := h.Records()
	if err != nil || records.Restore == nil {
		return err
	}
	for r := records.Restore; r != nil; r = r.Earlier {
		h.Logf("warning: a standby gives up the unfinished restore of %.200q", r.Name)
	}
	if t.DryRun {
		return nil
	}
	fenced := h.cluster.Another() // a late write must not remove the record of a restore that begins after the promotion
	defer fenced.Close()
	fenced.Begin(t.Role.Job("restores"))
	return fenced.Record(h.ctx, "RESTORE", nil)
}
