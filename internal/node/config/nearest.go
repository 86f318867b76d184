package config

import "strings"

// Nearest returns the name that is most similar to a mistyped one, or "" if none is similar enough. At most a third of
// the characters, but at least one, may differ.
func Nearest(typed string, names []string) string {
	typed = strings.ToLower(typed)
	best, least := "", max(1, len(typed)/3)+1
	for _, n := range names {
		if d := distance(typed, strings.ToLower(n)); d < least {
			best, least = n, d
		}
	}
	return best
}

// distance returns the edit distance between a and b (restricted Damerau-Levenshtein): the number of characters to
// insert, delete, replace, or swap with a neighbour.
func distance(a, b string) int {
	rows := make([][]int, len(a)+1)
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		rows[i][0] = i
	}
	for j := range b {
		rows[0][j+1] = j + 1
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			d := rows[i-1][j-1]
			if a[i-1] != b[j-1] {
				d++
			}
			d = min(d, rows[i-1][j]+1, rows[i][j-1]+1)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d = min(d, rows[i-2][j-2]+1)
			}
			rows[i][j] = d
		}
	}
	return rows[len(a)][len(b)]
}
