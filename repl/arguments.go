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
	"parking/repl/internal/spelling"
)

// checkArguments returns an error for an unknown option, or for a wrong number of arguments.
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

// checkOptions returns an error for an option that the command does not have. Without this check, the command would
// take the option for a plate or a node. A word in quotes is never an option.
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

// normalizePlates returns a function that normalizes each argument of a command as a plate, and then calls run.
// known reports whether the node knows a plate in exactly the given Unicode form.
func normalizePlates(run func(*call) (answer, error), known func(*call, lot.Plate) bool) func(*call) (answer, error) {
	return func(c *call) (answer, error) {
		isKnown := func(plate string) bool { return known(c, lot.Plate(strings.TrimSpace(plate))) }
		for i, arg := range c.Args {
			c.Args[i] = spelling.NormalizePlate(arg, isKnown)
		}
		return run(c)
	}
}

// withPlate returns a function that parses the arguments PLATE [GATE] of a command, and then calls run.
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

// inLot reports whether the lot has the plate p or, if p is a prefix such as ABC*, a plate with this prefix.
func inLot(c *call, p lot.Plate) bool {
	prefix, isPrefix := strings.CutSuffix(string(p), "*")
	if !isPrefix {
		_, in := c.node.Vehicle(p) // uses an index, while Vehicles searches the whole lot
		return in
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

// parseGate parses the number of a gate, and checks that the lot has this gate.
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

// parseNumber parses a whole number. Errors use label as the name of the number.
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

// parsePositiveNumber parses a number that is at least 1. Errors use label as the name of the number.
func parsePositiveNumber(s, label string) (int, error) {
	v, err := parseNumber(s, label)
	if err == nil && v < 1 {
		err = lot.Refuse(lot.Usage, "%s must be 1 or more, not %d", label, v)
	}
	return v, err
}

var daysPattern = regexp.MustCompile(`^([+-]?)(\d{1,5})d(.*)$`)

// parseDuration parses a duration in Go's notation, which can begin with days: 300d or 1d12h.
func parseDuration(s string) (time.Duration, error) {
	if sign, size := utf8.DecodeRuneInString(s); sign == '−' || unicode.Is(unicode.Pd, sign) { // a typographic minus
		s = "-" + s[size:]
	}
	m := daysPattern.FindStringSubmatch(s)
	if m == nil {
		return time.ParseDuration(s)
	}
	sign, digits, tail := m[1], m[2], m[3]
	days, _ := strconv.Atoi(sign + digits) // cannot fail, because daysPattern matches at most five digits
	rest, err := time.ParseDuration(sign + cmp.Or(tail, "0s"))
	return time.Duration(days)*24*time.Hour + rest, err
}
