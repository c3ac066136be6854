package session

import (
	"strconv"
	"time"

	"parking/node/lab/verdict"
)

// FigureRows returns a label and a formatted value for each row of a comparison of ledgers.
func FigureRows(f verdict.Figures) [][2]string {
	return [][2]string{
		{"vehicles let in or out", strconv.Itoa(f.Accepted)},
		{"confirmed changes that were lost", strconv.Itoa(f.Lost)},
		{"requests refused", strconv.Itoa(f.Refused)},
		{"requests with an unknown outcome", strconv.Itoa(f.Unknown)},
		{"vehicles over capacity, at the peak", strconv.Itoa(f.Over)},
		{"time a gate ran on two nodes at once", twoDigits(f.TwoOwners)},
		{"time a gate was down", twoDigits(f.NoOwner)},
		{"response time, median", twoDigits(f.P50)},
		{"response time, 99th percentile", twoDigits(f.P99)},
	}
}

// twoDigits formats d with two significant digits.
func twoDigits(d time.Duration) string {
	precision := time.Duration(1)
	for d >= 100*precision {
		precision *= 10
	}
	return d.Round(precision).String()
}
