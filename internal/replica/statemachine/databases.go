package statemachine

import "github.com/quorddb/quord/internal/redis/record"

// DatabaseOrder maps the databases of clients to those of stored keys. SWAPDB exchanges two of them, so no key has to
// move. The stored number of database i is in bits 4i to 4i+3, XORed with i. So the zero value maps each database to
// itself.
type DatabaseOrder uint64

// Stored returns the number in stored keys of a client's database.
func (o DatabaseOrder) Stored(database uint8) record.Database {
	return record.Database(uint8(o>>(4*database))%record.Databases ^ database)
}

// client returns the client's database of a stored one.
func (o DatabaseOrder) client(stored record.Database) (database uint8) {
	for o.Stored(database) != stored%record.Databases {
		database++
	}
	return database
}

// swap returns the order after databases a and b of clients were exchanged.
func (o DatabaseOrder) swap(a, b uint8) DatabaseOrder {
	change := DatabaseOrder(o.Stored(a)^o.Stored(b)) % record.Databases
	return o ^ change<<(4*a) ^ change<<(4*b)
}

// valid reports whether each database has a stored number of its own.
func (o DatabaseOrder) valid() bool {
	var seen uint
	for i := range uint8(record.Databases) {
		seen |= 1 << o.Stored(i)
	}
	return seen == 1<<record.Databases-1
}
