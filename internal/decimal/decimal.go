// Package decimal writes amounts that are counted as whole numbers of a decimal place, such as money in cents.
package decimal

import (
	"math"
	"strconv"
)

// Float returns n steps of so many decimal places as a number: 1250 with two places is 12.5.
func Float(n int64, places uint8) float64 { return float64(n) / math.Pow10(int(places)) }

// Append appends n steps of so many decimal places, without zeros at the end of the fraction.
func Append(b []byte, n int64, places uint8) []byte {
	if places == 0 {
		return strconv.AppendInt(b, n, 10)
	}
	return strconv.AppendFloat(b, Float(n, places), 'f', -1, 64)
}

// String is Append as a string.
func String(n int64, places uint8) string { return string(Append(nil, n, places)) }

// Steps returns how many steps of so many decimal places an amount has. It is a whole number if the amount has no
// more places, although floating-point numbers cannot represent 0.1.
func Steps(amount float64, places uint8) float64 {
	steps := amount * math.Pow10(int(places))
	if whole := math.Round(steps); math.Abs(steps-whole) < 1e-6 {
		return whole
	}
	return steps
}
