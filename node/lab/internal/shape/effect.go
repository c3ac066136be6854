package shape

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"parking/node/lab/fault"
)

// formatEffect returns e in the syntax of the "link" command. [fault.Effect.String] is for display: it rounds 99.999% up
// to 100%, and hides other effects behind a cut. Eight digits are as many as always fit in a record.
func formatEffect(e fault.Effect) string {
	var words []string
	add := func(isSet bool, text string) {
		if isSet {
			words = append(words, text)
		}
	}
	add(e.Cut, "cut")
	add(e.Drop > 0, fmt.Sprintf("drop %.8g%%", e.Drop*100))
	add(e.Delay > 0, "delay "+e.Delay.String())
	add(e.Jitter > 0, "jitter "+e.Jitter.String())
	add(e.Dup > 0, fmt.Sprintf("dup %.8g%%", e.Dup*100))
	add(e.DropPushes, "drop pushes")
	return strings.Join(words, " ")
}

// parseEffect is the inverse of formatEffect. ok is false unless text is a valid effect.
func parseEffect(text string) (e fault.Effect, ok bool) {
	for text != "" {
		var name, value string
		name, text, _ = strings.Cut(text, " ")
		if name == "cut" {
			e.Cut = true
			continue
		}
		value, text, _ = strings.Cut(text, " ")
		var err error
		switch {
		case name == "drop" && value == "pushes":
			e.DropPushes = true
		case name == "drop":
			e.Drop, err = parsePercentage(value)
		case name == "dup":
			e.Dup, err = parsePercentage(value)
		case name == "delay":
			e.Delay, err = time.ParseDuration(value)
		case name == "jitter":
			e.Jitter, err = time.ParseDuration(value)
		default:
			return e, false
		}
		if err != nil {
			return e, false
		}
	}
	return e, e != fault.Effect{} && e.Check() == nil
}

func parsePercentage(text string) (float64, error) {
	number, ok := strings.CutSuffix(text, "%")
	if !ok {
		return 0, strconv.ErrSyntax
	}
	percent, err := strconv.ParseFloat(number, 64)
	return percent / 100, err
}
