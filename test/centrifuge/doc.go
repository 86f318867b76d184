// Package centrifuge tests Quord as the Redis broker of the library behind Centrifugo, github.com/centrifugal/centrifuge.
package centrifuge
