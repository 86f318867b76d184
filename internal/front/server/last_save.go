package server

// lastSave is the latest backup in the terms of LASTSAVE and INFO.
type lastSave struct {
	at      int64 // Unix time; 0 if there was none
	seconds int64 // that it took; -1 if there was none
	status  string
}

func (p *parameters) lastSave() lastSave {
	s := lastSave{seconds: -1, status: "ok"}
	if b := p.backups.Latest; b != nil {
		s.at, s.seconds = b.TimeMillis/1000, b.Millis/1000
	}
	if p.backups.Failed != nil {
		s.status = "err"
	}
	return s
}
