// Package quantity reads durations and sizes as people type them, so that all flags and settings accept the same forms.
//
// Contract. The package is pure. A result is exact: what would be rounded or would overflow is an error.
package quantity

import (
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const decimal = `\d+\.?\d*|\.\d+`

// withDays matches a sign, a number of days, and the smaller units that may follow.
var withDays = regexp.MustCompile(`^([-+]?)(` + decimal + `)d([\d.].*)?$`)

// ParseDuration is time.ParseDuration with the additional unit d, for days of 24 hours: 7d, 1.5d or 1d12h.
func ParseDuration(text string) (time.Duration, error) {
	if !strings.Contains(text, "d") { // every start reads dozens of those
		return time.ParseDuration(text)
	}
	parts := withDays.FindStringSubmatch(text)
	if parts == nil {
		return time.ParseDuration(text)
	}
	sign, smaller := parts[1], parts[3]
	days, ok := multiply(parts[2], int64(24*time.Hour))
	if !ok {
		return 0, fmt.Errorf("%q is out of range for a duration", text)
	}
	return time.ParseDuration(fmt.Sprint(sign, days, "ns", smaller))
}

var withUnit = regexp.MustCompile(`^(` + decimal + `) ?([a-zA-Z]+)$`)

// A single letter is a power of 1024, as for Java and systemd.
var sizeUnits = map[string]int64{
	"b":  1,
	"kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
	"ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40,
	"k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "t": 1 << 40,
}

// ParseSize returns the bytes of a size such as 1000, 2GB or 1.5 MiB. It ignores the case of the unit.
func ParseSize(text string) (int64, error) {
	if n, err := strconv.ParseInt(text, 0, 64); err == nil {
		return n, nil
	}
	if parts := withUnit.FindStringSubmatch(text); parts != nil {
		unit, known := sizeUnits[strings.ToLower(parts[2])]
		if n, ok := multiply(parts[1], unit); known && ok {
			return n, nil
		}
	}
	return 0, fmt.Errorf("%q is not a whole number of bytes, or a size such as 500kB or 2GiB", text)
}

// multiply returns the product of a decimal number and a unit, if that is a whole number that fits.
func multiply(number string, unit int64) (int64, bool) {
	product, ok := new(big.Rat).SetString(number)
	if !ok {
		return 0, false
	}
	product.Mul(product, big.NewRat(unit, 1))
	return product.Num().Int64(), product.IsInt() && product.Num().IsInt64()
}
