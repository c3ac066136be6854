package bench

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/repl"
)

// WriteLatest writes the most recent result as text. The first result is preceded by a header that describes the
// environment. r must have at least one result.
func (r *Report) WriteLatest(w io.Writer, color bool) error {
	header := ""
	if len(r.Results) == 1 {
		m := r.Machine
		cpu := repl.Count(m.Cores, "core")
		if m.CPU != "" {
			cpu += " of " + m.CPU
		}
		header = fmt.Sprintf("%s\n%s   %s, %s memory   load %.2f\nparking bench%s\n", r.Program, r.Date.Format(time.RFC3339),
			cpu, formatQuantity(float64(m.Memory), "B"), r.LoadBefore, strings.TrimRight(" "+r.Options, " "))
	}
	_, err := io.WriteString(w, header+r.Results[len(r.Results)-1].text(color))
	return err
}

func (r *Result) text(color bool) string {
	dim := func(s string) string { return styleText(s, text.Faint, color) }
	runs := ""
	if r.Runs > 1 {
		runs = fmt.Sprintf("   median of %d runs (lowest - highest)", r.Runs)
	}
	load := fmt.Sprintf("load %.2f before, %.2f during", r.LoadBefore, r.LoadDuring)
	out := fmt.Sprintf("\n%s   %s%s   %s\n", styleText(r.Workload, text.Bold, color), r.Setup, runs, dim(load))
	header := []string{""}
	for _, q := range quantiles {
		header = append(header, dim(q.name))
	}
	rows := [][]string{append(header, dim("n"))}
	for _, d := range r.Latencies {
		medians := []string{d.Name}
		ranges := []string{""}
		for _, q := range quantiles {
			median, span := "", ""
			if s := d.Quantiles[q.name]; d.hasSamplesFor(q) {
				median = formatQuantity(s.Median, d.Unit)
				span = dim(s.formatRange(d.Unit))
			}
			medians = append(medians, median)
			ranges = append(ranges, span)
		}
		rows = append(rows, append(medians, fmt.Sprint(d.Count)))
		if r.Runs > 1 {
			rows = append(rows, append(ranges, ""))
		}
	}
	if len(r.Latencies) > 0 {
		out += renderTable(rows)
	}
	rows = nil
	for _, n := range r.Values {
		rows = append(rows, []string{n.Name, formatQuantity(n.Median, n.Unit), dim(n.formatRange(n.Unit))})
	}
	out += renderTable(rows)
	for _, note := range r.Notes {
		out += "  note: " + note + "\n"
	}
	for _, v := range r.Versions {
		out += "  note: a node is running " + v + "\n"
	}
	return out
}

func styleText(s string, c text.Color, color bool) string {
	if !color || s == "" {
		return s
	}
	return text.Escape(s, c.EscapeSeq()) // c.Sprint would second-guess color by checking the environment
}

// formatRange returns text such as "(1.2 - 3.4)", scaled to the median's SI prefix, or "" for a single run.
func (s runSpread) formatRange(unit string) string {
	if len(s.Runs) < 2 {
		return ""
	}
	factor, _ := siPrefix(s.Median, unit)
	return "(" + formatThreeDigits(s.Min/factor) + " - " + formatThreeDigits(s.Max/factor) + ")"
}

// renderTable right-aligns all columns but the first, except that the last of exactly three stays left-aligned. It
// modifies rows.
func renderTable(rows [][]string) string {
	for i := range rows {
		rows[i][0] = " " + rows[i][0]
	}
	columns := 0
	if len(rows) > 0 {
		columns = len(rows[0])
	}
	for column := 1; column < columns; column++ {
		if columns == 3 && column == 2 {
			break
		}
		width := 0
		for _, cells := range rows {
			width = max(width, text.StringWidthWithoutEscSequences(cells[column]))
		}
		for _, cells := range rows {
			cells[column] = text.AlignRight.Apply(cells[column], width)
		}
	}
	return repl.Options{}.RenderTable(nil, rows)
}

// ParseCount parses a non-negative integer with an optional k or M suffix, such as "100k".
func ParseCount(s string) (int, error) {
	digits, factor := s, 1
	if cut, ok := strings.CutSuffix(s, "k"); ok {
		digits, factor = cut, 1e3
	} else if cut, ok := strings.CutSuffix(s, "M"); ok {
		digits, factor = cut, 1e6
	}
	n, err := strconv.ParseUint(digits, 10, 31)
	if err != nil || int(n) > math.MaxInt32/factor {
		return 0, fmt.Errorf("%.40q is not a number such as 300, 100k or 1M", s)
	}
	return int(n) * factor, nil
}

// ParseCounts parses a comma-separated list with [ParseCount].
func ParseCounts(s string) (all []int, err error) {
	for word := range strings.SplitSeq(s, ",") {
		n, err := ParseCount(strings.TrimSpace(word))
		if err != nil {
			return nil, err
		}
		all = append(all, n)
	}
	return all, nil
}

// formatCount abbreviates n, as in "100k" or "1.5M", if that is exact with at most one decimal.
func formatCount(n int) string {
	factor, letter := siPrefix(float64(n), "")
	if n%max(1, int(factor)/10) != 0 {
		return strconv.Itoa(n)
	}
	return strconv.FormatFloat(float64(n)/factor, 'f', -1, 64) + letter
}

// formatQuantity formats v with three significant digits and an SI prefix, as in "6.13 ms".
func formatQuantity(v float64, unit string) string {
	factor, letter := siPrefix(v, unit)
	number := formatThreeDigits(v / factor)
	if len(unit) > 3 { // "310k changes/s" rather than "310 kchanges/s"
		return number + letter + " " + unit
	}
	return strings.TrimRight(number+" "+letter+unit, " ")
}

// siPrefix picks the prefix to display v with. Seconds only get small prefixes such as m, percentages get none, and
// other units only get large ones such as k.
func siPrefix(v float64, unit string) (factor float64, letter string) {
	lowest, highest := 0, 3 // powers of 1000
	switch {
	case v == 0:
		return 1, ""
	case unit == "s":
		lowest, highest = -3, 0
	case unit == "%":
		highest = 0
	}
	power := int(math.Floor(math.Log10(math.Abs(v)/0.9995) / 3)) // 999.5 already rounds to 1000
	power = min(max(power, lowest), highest)
	letters := []string{"n", "µ", "m", "", "k", "M", "G"}
	return math.Pow10(3 * power), letters[3+power]
}

// formatThreeDigits aims for three significant digits, but prints at most two decimals, and none for an integer.
func formatThreeDigits(v float64) string {
	decimals := 2
	for limit := 9.995; decimals > 0 && math.Abs(v) >= limit; limit *= 10 {
		decimals--
	}
	if v == math.Trunc(v) && math.Abs(v) < 1000 {
		decimals = 0
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}
