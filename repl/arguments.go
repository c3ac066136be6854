package repl

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"parking/lot"
	"parking/node/lab/fault"
	"parking/repl/spelling"
)

// checkArguments rejects unknown options and the wrong number of arguments. Values are left to the command.
func (c *Command) checkArguments(l CommandLine) error {
	if err := c.checkOptions(l); err != nil {
		return err
	}
	n := len(l.Args)
	if c.takesKeep {
		n = len(withoutKeep(l.Args))
	}
	switch {
	case n < c.minArgs:
		return lot.Refuse(lot.Usage, "missing argument: %s; for example: %s", c.Usage(), c.Example)
	case c.maxArgs < 0 || n <= c.maxArgs:
		return nil
	case c.maxArgs == 0:
		return lot.Refuse(lot.Usage, `too many arguments: "%s" takes none`, c.Name)
	case strings.Contains(c.Args+c.More, "PLATE"):
		return lot.Refuse(lot.Usage, `too many arguments: %s; quote a plate that contains spaces, as in "ABC 123"`, c.Usage())
	}
	return lot.Refuse(lot.Usage, "too many arguments: %s; for example: %s", c.Usage(), c.Example)
}

// optionPattern matches words such as --all, --all=yes and -a.
var optionPattern = regexp.MustCompile(`^(--[a-z][a-z-]*(=.*)?|-[a-zA-Z])$`)

// argsOption matches an option in Command.Args, such as "--limit N".
var argsOption = regexp.MustCompile(`--[a-z]+( [A-Z]+)?`)

// checkOptions rejects unknown options, which would otherwise be mistaken for plates or node names. Quoted words are exempt.
func (c *Command) checkOptions(l CommandLine) error {
	options := argsOption.FindAllString(c.Args, -1)
	for i, word := range l.Args {
		if c.Name == "watch" && i > 0 { // later options belong to the watched command
			return nil
		}
		first, _ := utf8.DecodeRuneInString(l.lineFrom(i))
		isOption := unicode.Is(unicode.Pd, first) && optionPattern.MatchString(word)
		if !isOption {
			continue
		}
		isKeep := c.takesKeep && word == fault.KeepOption
		isDeclared := slices.ContainsFunc(options, func(o string) bool { return strings.Fields(o)[0] == word })
		if isKeep || isDeclared {
			continue
		}
		hint := fmt.Sprintf(`see "help %s"`, c.Name)
		switch {
		case word == "--help" || word == "-h":
			hint = fmt.Sprintf(`type "help %s"`, c.Name)
		case len(options) > 0:
			hint = "its options are " + strings.Join(options, " and ")
		case strings.Contains(c.Args, "PLATE"):
			hint = "quote a plate that begins with a dash"
		}
		return lot.Refuse(lot.Usage, `"%s" has no option %.40s; %s`, c.Name, spelling.Printable(word), hint)
	}
	return nil
}

// normalizePlates wraps run so that its arguments are converted to NFC and stripped of invisible characters. If the
// known callback recognizes a plate only in another Unicode form, that form is used, so that users can still refer to it.
func normalizePlates(run func(*call) (answer, error), known func(*call, lot.Plate) bool) func(*call) (answer, error) {
	return func(c *call) (answer, error) {
		isKnown := func(plate string) bool { return known(c, lot.Plate(strings.TrimSpace(plate))) }
		for i, arg := range c.Args {
			c.Args[i] = spelling.NormalizeTypedPlate(arg, isKnown)
		}
		return run(c)
	}
}

// withPlate adapts run to a command that takes PLATE [GATE]. An omitted gate is passed as 0.
func withPlate(run func(*call, lot.Plate, lot.GateID) (answer, error)) func(*call) (answer, error) {
	return func(c *call) (answer, error) {
		p, err := lot.ParsePlate(c.Args[0])
		if err != nil {
			return answer{}, err
		}
		if len(c.Args) == 1 {
			return run(c, p, 0)
		}
		g, err := c.parseGate(c.Args[1])
		if err != nil {
			return answer{}, err
		}
		return run(c, p, g)
	}
}

func inLot(c *call, p lot.Plate) bool {
	_, in := c.node.Vehicle(p)
	return in
}

// matchesVehicle reports whether any parked vehicle matches p, which may be a pattern such as ABC*.
func matchesVehicle(c *call, p lot.Plate) bool {
	prefix, isPrefix := strings.CutSuffix(string(p), "*")
	if !isPrefix {
		return inLot(c, p)
	}
	for range c.node.Read().Vehicles(prefix) {
		return true
	}
	return false
}

func hasHistory(c *call, p lot.Plate) bool {
	_, err := c.node.Why(c.ctx, p)
	return err == nil
}

// parseGate parses a gate number and checks that the gate exists.
func (c *call) parseGate(s string) (lot.GateID, error) {
	v, err := parseNumber(s, "a gate")
	switch {
	case err == nil:
		err = lot.CheckGate(lot.GateID(v), c.node.Gates())
	case lot.CodeOf(err) == lot.Range:
		err = lot.Refuse(lot.Range, "gate %.40s: this lot has gates 1-%d", s, c.node.Gates())
	}
	return lot.GateID(v), err
}

// parseNumber parses an integer. label describes it in errors, as in "a gate".
func parseNumber(s, label string) (int, error) {
	v, err := strconv.Atoi(s)
	if errors.Is(err, strconv.ErrRange) {
		return 0, lot.Refuse(lot.Range, "%.40s is out of range: %s must be much smaller", s, label)
	}
	if err != nil {
		return 0, lot.Refuse(lot.Usage, "%s must be a number, not %.40q", label, s)
	}
	return v, nil
}

func parsePositiveNumber(s, label string) (int, error) {
	v, err := parseNumber(s, label)
	if err == nil && v < 1 {
		err = lot.Refuse(lot.Usage, "%s must be 1 or more, not %d", label, v)
	}
	return v, err
}

var daysPattern = regexp.MustCompile(`^([+-]?)(\d{1,5})d(.*)$`)

// parseDuration extends [time.ParseDuration] with a leading number of days, as in 300d or 1d12h.
func parseDuration(s string) (time.Duration, error) {
	if sign, size := utf8.DecodeRuneInString(s); sign == '−' || unicode.Is(unicode.Pd, sign) { // a typographic minus
		s = "-" + s[size:]
	}
	m := daysPattern.FindStringSubmatch(s)
	if m == nil {
		return time.ParseDuration(s)
	}
	sign, digits, tail := m[1], m[2], m[3]
	days, _ := strconv.Atoi(sign + digits) // five digits can't overflow
	rest, err := time.ParseDuration(sign + cmp.Or(tail, "0s"))
	return time.Duration(days)*24*time.Hour + rest, err
}
