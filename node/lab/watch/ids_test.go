package watch

import (
	"testing"
	"time"
)

func TestMillisInJSON(t *testing.T) {
	for want, m := range map[string]Millis{
		"0":                 millis(time.Time{}),
		"1700000000000":     millis(time.UnixMilli(1700000000000)),
		"1700000000000.001": millis(time.UnixMicro(1700000000000001)),
	} {
		if got, err := m.MarshalJSON(); string(got) != want || err != nil {
			t.Errorf("got %s and %v, want %s", got, err, want)
		}
	}
}
