package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// rule is how ZooKeeper's source parses the text of a setting. The result can differ from what the operator meant:
// skipACL=true means false, for example.
type rule struct {
	what string // what the value should be, for messages: "a number"
	text string // how ZooKeeper reads it, for the documentation
	// read returns a bool, int64, float64, string or time.Duration, or nil if ZooKeeper cannot read the text.
	read func(text string) any
	// strict says that ZooKeeper does not start with a text that it cannot read. If strict is false, ZooKeeper uses the
	// default in place of such a text.
	strict bool
	want   string   // what to write instead
	values []string // several spellings, valid and invalid, which ZooKeeper's source tells apart
}

const isSwitch, isNumber = "true or false", "a number"

var (
	switchValues = []string{"true", "false", "TRUE", "yes", "no", "YES", "1", ""}
	numberValues = []string{"7", "0x10", "010", "-1", "+5", "7.5", "abc", "99999999999", ""}
)

var (
	flagRule = rule{isSwitch, "`true` or `false`", readFlag, true, "write true or false", switchValues}
	trueRule = rule{isSwitch, "on only with `true`",
		func(s string) any { return strings.EqualFold(s, "true") }, false, "write true or false", switchValues}
	exactTrueRule = rule{isSwitch, "on only with `true` in lower case",
		func(s string) any { return s == "true" }, false, "write true or false", switchValues}
	notFalseRule = rule{isSwitch, "off only with `false` in lower case",
		func(s string) any { return s != "false" }, false, "write true or false", switchValues}
	yesRule   = rule{isSwitch, "on only with `yes`", func(s string) any { return s == "yes" }, false, "write yes or no", switchValues}
	notNoRule = rule{isSwitch, "off only with `no`", func(s string) any { return s != "no" }, false, "write yes or no", switchValues}

	numberRule  = rule{isNumber, "a number", readDecimal, true, "write a number", numberValues}
	decimalRule = rule{isNumber, "a number; otherwise the default", readDecimal, false, "write a number", numberValues}
	integerRule = rule{isNumber, "a number, also `0x10` or `010`; otherwise the default",
		func(s string) any { return decodeJava(s, math.MaxInt32) }, false, "write a number", numberValues}
	longRule = rule{isNumber, integerRule.text,
		func(s string) any { return decodeJava(s, math.MaxInt64) }, false, "write a number", numberValues}
	fractionRule = rule{isNumber, "a decimal fraction; otherwise the default", readReal, false, "write a number",
		[]string{"0.5", "abc", ""}}
	realRule  = rule{isNumber, "a decimal fraction", readReal, true, "write a number", []string{"0.5", ".5", "1e-3", "-1", "abc", ""}}
	hoursRule = rule{"a time", "hours; since 3.10 also with ms, s, m, h or d", readHours, true,
		"write hours like 24, or a unit like 30m, 12h or 1d", []string{"1", "0", "abc"}}
	anyTextRule = rule{"text", "text", func(s string) any { return s }, false, "", nil}
	clientsRule = choice("one of the choices", "need", "want", "none")
	roleRule    = choice("a role", "participant", "observer")
)

// choice returns the rule for one of several words, in upper or lower case.
func choice(what string, words ...string) rule {
	return rule{what, "`" + strings.Join(words, "`, `") + "`", func(s string) any {
		if s = strings.ToLower(s); slices.Contains(words, s) {
			return s
		}
		return nil
	}, true, "write " + strings.Join(words[:len(words)-1], ", ") + " or " + words[len(words)-1],
		append([]string{strings.ToUpper(words[0]), "other"}, words...)}
}

func readFlag(s string) any {
	switch strings.ToLower(s) {
	case "true":
		return true
	case "false":
		return false
	}
	return nil
}

func readDecimal(s string) any {
	if n, err := strconv.ParseInt(s, 10, 32); err == nil {
		return n
	}
	return nil
}

// decodeJava reads a number as Java's Integer.decode and Long.decode do.
func decodeJava(s string, highest int64) any {
	digits, base := strings.TrimPrefix(strings.TrimPrefix(s, "-"), "+"), 10
	switch {
	case strings.HasPrefix(digits, "0x"), strings.HasPrefix(digits, "0X"):
		base, digits = 16, digits[2:]
	case strings.HasPrefix(digits, "#"):
		base, digits = 16, digits[1:]
	case len(digits) > 1 && digits[0] == '0':
		base, digits = 8, digits[1:]
	}
	n, err := strconv.ParseUint(digits, base, 63)
	if err != nil || int64(n) > highest {
		return nil
	}
	if strings.HasPrefix(s, "-") {
		return -int64(n)
	}
	return int64(n)
}

func readReal(s string) any {
	if f, err := strconv.ParseFloat(s, 64); err == nil && !math.IsNaN(f) {
		return f
	}
	return nil
}

var hourUnits = map[string]time.Duration{"": time.Hour, "ms": time.Millisecond, "s": time.Second, "m": time.Minute, "h": time.Hour,
	"d": 24 * time.Hour}

func readHours(s string) any {
	unit := strings.TrimSpace(strings.TrimLeft(s, "+-0123456789"))
	if n, ok := readDecimal(strings.TrimSpace(strings.TrimSuffix(s, unit))).(int64); ok && hourUnits[unit] != 0 {
		return hourUnits[unit] * min(time.Duration(n), math.MaxInt64/hourUnits[unit])
	}
	return nil
}

// misleadingValue returns a warning if ZooKeeper's reading of a switch or a number differs from what the text seems to
// say. Otherwise it returns "".
func misleadingValue(text string, value any) string {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && len(text) > 1 && text[0] == '0' {
		if octal, ok := value.(int64); ok && octal != n {
			return "ZooKeeper reads this as " + shownValue(value) + ", and so does this server"
		}
	}
	on, ok := value.(bool)
	saysOn := slices.Contains([]string{"true", "yes", "on", "1"}, strings.ToLower(text))
	saysOff := slices.Contains([]string{"false", "no", "off", "0"}, strings.ToLower(text))
	if !ok || on && saysOn || !on && saysOff {
		return ""
	}
	return "ZooKeeper reads this as " + shownValue(value) + ", and so does this server"
}

func shownValue(value any) string {
	if on, ok := value.(bool); ok {
		return map[bool]string{true: "on", false: "off"}[on]
	}
	return fmt.Sprint(value)
}
