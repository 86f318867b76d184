package admin

// Ledgers lists the ledgers.
type Ledgers struct {
	Ledgers []Ledger `json:"ledgers"`
}

// Ledger describes a prefix whose keys take only signed writes.
type Ledger struct {
	Prefix string `json:"prefix"`
	ID     string `json:"id"`
	// Leaves counts the versions, and the changes of the writers.
	Leaves int64 `json:"leaves"`
	// Writers are the public keys of the allowed writers, in hexadecimal digits.
	Writers []string `json:"writers"`
}
