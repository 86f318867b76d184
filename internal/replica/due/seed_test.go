package due

import _ "github.com/quorddb/quord/internal/base/seed" // fixes the seed of the property tests
