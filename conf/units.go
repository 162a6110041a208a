package conf

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/internal/timetext"
)

// valueError describes a text that is not a value of its type: what is wrong, and what would be right. Only
// Message may quote the text.
type valueError struct {
	Message string
	Hint    string
}

func (e *valueError) Error() string { return e.Message + "; " + e.Hint }

// faultOf returns the valueError in err, or nil.
func faultOf(err error) *valueError {
	fault, _ := errors.AsType[*valueError](err)
	return fault
}

// wrongText returns the error whose message begins with the text.
func wrongText(text, what, hint string) *valueError {
	return &valueError{strconv.Quote(text) + " " + what, hint}
}

// unit is a unit of time or of size.
type unit struct {
	name string
	size int64 // in the smallest unit
}

// sizeOf returns the size of the unit with this name, or 0.
func sizeOf(units []unit, name string) float64 {
	if i := slices.IndexFunc(units, func(u unit) bool { return u.name == name }); i >= 0 {
		return float64(units[i].size)
	}
	return 0
}

// Duration is a length of time written as 30s, 5m, 1h, 14d or 1h30m. It is never negative.
type Duration time.Duration

// Day is the longest unit of a [Duration]. It is always 24 hours.
const Day = Duration(24 * time.Hour)

var durationUnits = []unit{
	{"d", int64(Day)}, {"h", int64(time.Hour)}, {"m", int64(time.Minute)}, {"s", 1e9},
	{"ms", 1e6}, {"us", 1e3}, {"ns", 1}, {"µs", 1e3},
}

// ParseDuration reads numbers with the units d, h, m, s, ms, us and ns, such as
// 14d or 1h30m. The longest is about 292 years. A bare 0 needs no unit.
func ParseDuration(text string) (Duration, error) {
	if text == "0" {
		return 0, nil
	}
	if number, _, ok := leadingNumber(text); ok && number == text {
		return 0, wrongText(text, "has no unit",
			fmt.Sprintf("write %ss, %[1]sm or %[1]sh for seconds, minutes or hours", text))
	}
	wrong := wrongText(text, "is not a duration", "write a number with a unit, such as 500ms, 30s, 5m, 1h30m or 14d")
	if strings.HasPrefix(text, "-") {
		return 0, wrongText(text, "is negative", "write a duration of 0s or more")
	}
	var total float64
	for rest := text; ; {
		number, value, ok := leadingNumber(rest)
		if !ok {
			return 0, wrong
		}
		rest = rest[len(number):]
		end := strings.IndexAny(rest, "0123456789.")
		if end < 0 {
			end = len(rest)
		}
		size := sizeOf(durationUnits, rest[:end])
		if size == 0 {
			if short := durationWord(rest[:end]); short != "" && end == len(rest) {
				wrong.Hint = "write " + text[:len(text)-len(rest)] + short
			}
			return 0, wrong
		}
		total += value * size
		if total >= math.MaxInt64 {
			return 0, wrongText(text, "is too long", "write less than 106751d")
		}
		rest = rest[end:]
		if rest == "" {
			return Duration(math.Round(total)), nil
		}
	}
}

// durationWord returns the unit that a common word such as minutes means, or "".
func durationWord(word string) string {
	switch strings.TrimSuffix(strings.ToLower(strings.TrimSpace(word)), "s") {
	case "", "sec", "second":
		return "s"
	case "min", "minute":
		return "m"
	case "hr", "hour":
		return "h"
	case "day":
		return "d"
	case "msec", "milli", "millisecond":
		return "ms"
	}
	return ""
}

// leadingNumber returns the decimal number at the start of text, and its value.
func leadingNumber(text string) (number string, value float64, ok bool) {
	number = text[:len(text)-len(strings.TrimLeft(text, digits+"."))]
	value, err := strconv.ParseFloat(number, 64)
	return number, value, err == nil
}

// Std returns d as a time.Duration.
func (d Duration) Std() time.Duration { return time.Duration(d) }

// String returns d in the usual short form: with one unit when that is exact and short, such as 14d, 90m or
// 75s, and otherwise with several.
func (d Duration) String() string {
	if d == 0 {
		return "0s"
	}
	for _, u := range durationUnits {
		if n := int64(d) / u.size; n > 0 && n < 1000 && int64(d)%u.size == 0 {
			return fmt.Sprintf("%d%s", n, u.name)
		}
	}
	var b strings.Builder
	rest := uint64(d)
	if d < 0 { // invalid in a file, but a message must show it correctly
		b.WriteByte('-')
		rest = -rest
	}
	for _, u := range durationUnits {
		if n := rest / uint64(u.size); n > 0 {
			fmt.Fprintf(&b, "%d%s", n, u.name)
			rest -= n * uint64(u.size)
		}
	}
	return b.String()
}

// MarshalText is [Duration.String], for JSON and YAML.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText is [ParseDuration].
func (d *Duration) UnmarshalText(text []byte) (err error) {
	*d, err = ParseDuration(string(text))
	return err
}

// Size is a number of bytes written as 64KiB, 1MiB or 10GB. It is never negative.
type Size int64

// The largest unit of each family is first, so that String finds the shortest exact form.
var sizeUnits = []unit{
	{"TiB", 1 << 40}, {"TB", 1e12}, {"GiB", 1 << 30}, {"GB", 1e9},
	{"MiB", 1 << 20}, {"MB", 1e6}, {"KiB", 1 << 10}, {"KB", 1e3}, {"kB", 1e3}, {"B", 1},
}

// ParseSize reads a number with one of the units B, KB, MB, GB, TB (powers of
// 1000) and KiB, MiB, GiB, TiB (powers of 1024). A bare 0 needs no unit.
func ParseSize(text string) (Size, error) {
	if text == "0" {
		return 0, nil
	}
	wrong := wrongText(text, "is not a size", "write a number with a unit, such as 512B, 64KiB, 1MiB or 10GB")
	if strings.HasPrefix(text, "-") {
		return 0, wrongText(text, "is negative", "write a size of 0B or more")
	}
	number, value, ok := leadingNumber(text)
	if !ok {
		return 0, wrong
	}
	name := text[len(number):]
	if name == "" {
		return 0, wrongText(text, "has no unit", fmt.Sprintf("write %sB, %[1]sKiB or %[1]sMiB", text))
	}
	size, letter := sizeOf(sizeUnits, name), strings.ToUpper(name)
	bytes := value * size
	switch {
	case size == 0 && len(letter) == 1 && strings.Contains("KMGT", letter):
		return 0, wrongText(text, "has an ambiguous unit",
			fmt.Sprintf("write %s%siB (powers of 1024) or %[1]s%[2]sB (powers of 1000)", number, letter))
	case size == 0:
		return 0, wrong
	case bytes >= math.MaxInt64:
		return 0, wrongText(text, "is too large", "write less than 8388608TiB")
	case bytes != math.Trunc(bytes):
		return 0, wrongText(text, "is not a whole number of bytes", "write it in a smaller unit")
	}
	return Size(bytes), nil
}

// String returns s with the largest unit that is exact.
func (s Size) String() string {
	for _, u := range sizeUnits {
		if s != 0 && int64(s)%u.size == 0 {
			return strconv.FormatInt(int64(s)/u.size, 10) + u.name
		}
	}
	return "0B"
}

// MarshalText is [Size.String], for JSON and YAML.
func (s Size) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText is [ParseSize].
func (s *Size) UnmarshalText(text []byte) (err error) {
	*s, err = ParseSize(string(text))
	return err
}

// Rate is a number of events per second, written as 50/s, 600/m or 1000/h. It is between one event in a million
// seconds and one per nanosecond.
type Rate float64

var rateUnits = []unit{{"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86400}}

// A rate is at most one event per nanosecond, which is the limiter's clock tick, and at least one in a million
// seconds, which is about eleven days.
const (
	minRate = 1e-6
	maxRate = 1e9
)

// ParseRate reads a number of events per s, m, h or d.
func ParseRate(text string) (Rate, error) {
	number, unit, found := strings.Cut(text, "/")
	leading, value, ok := leadingNumber(number)
	endsWithSlash := found && unit == ""
	if !ok || leading != number || endsWithSlash {
		return 0, wrongText(text, "is not a rate", "write a number per unit of time, such as 50/s, 600/m or 1000/h")
	}
	if !found {
		return 0, wrongText(text, "has no unit", fmt.Sprintf("write %s/s, %[1]s/m or %[1]s/h", text))
	}
	seconds := sizeOf(rateUnits, unit)
	if seconds == 0 {
		return 0, wrongText(text, "is not a rate", "write the unit as s, m, h or d, such as 50/s")
	}
	if r := value / seconds; minRate <= r && r <= maxRate {
		return Rate(r), nil
	}
	return 0, wrongText(text, "is out of range", "write from 0.1/d to 1000000000/s")
}

// PerSecond returns r in events per second.
func (r Rate) PerSecond() float64 { return float64(r) }

// String returns r with the shortest unit in which it is a whole number.
func (r Rate) String() string {
	for _, u := range rateUnits {
		n := float64(r) * float64(u.size)
		// The relative error of the division in ParseRate is below 2^-52.
		if whole := math.Round(n); whole > 0 && math.Abs(n-whole) < whole*1e-12 {
			return strconv.FormatFloat(whole, 'f', -1, 64) + "/" + u.name
		}
	}
	return strconv.FormatFloat(float64(r), 'f', -1, 64) + "/s"
}

// MarshalText is [Rate.String], for JSON and YAML.
func (r Rate) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText is [ParseRate].
func (r *Rate) UnmarshalText(text []byte) (err error) {
	*r, err = ParseRate(string(text))
	return err
}

// Percent is a share between 0 and 1, written as 20% or 0.2.
type Percent float64

// ParsePercent reads a number from 0% to 100%, or from 0 to 1.
func ParsePercent(text string) (Percent, error) {
	number, percent := strings.CutSuffix(text, "%")
	leading, value, ok := leadingNumber(number)
	if !ok || leading != number {
		return 0, wrongText(text, "is not a share", "write it from 0% to 100%, or from 0 to 1")
	}
	if percent {
		value /= 100
	}
	switch {
	case value <= 1:
		return Percent(value), nil
	case !percent && value <= 100:
		return 0, wrongText(text, "is more than everything", "write "+number+"%")
	}
	return 0, wrongText(text, "is more than everything", "write at most 100%")
}

// String returns p in percent.
func (p Percent) String() string {
	// Twelve digits hide the rounding error of dividing by 100 and back.
	return strconv.FormatFloat(float64(p)*100, 'g', 12, 64) + "%"
}

// MarshalText is [Percent.String], for JSON and YAML.
func (p Percent) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText is [ParsePercent].
func (p *Percent) UnmarshalText(text []byte) (err error) {
	*p, err = ParsePercent(string(text))
	return err
}

// Prefix is a network written as 10.0.0.0/8, or a single address. Parsing masks it and turns an IPv4 network in
// IPv6 form into plain IPv4.
type Prefix struct{ netip.Prefix }

// ParsePrefix reads a network in CIDR notation or a single address without a
// zone. Bits beyond the mask are cleared.
func ParsePrefix(text string) (Prefix, error) {
	p, err := parseUnmasked(text)
	return Prefix{p.Masked()}, err
}

func parseUnmasked(text string) (netip.Prefix, error) {
	wrong := wrongText(text, "is not a network", "write it as 10.0.0.0/8, 2001:db8::/32 or a single address")
	if !strings.Contains(text, "/") {
		addr, err := netip.ParseAddr(text)
		if err != nil || addr.Zone() != "" {
			return netip.Prefix{}, wrong
		}
		addr = addr.Unmap()
		return netip.PrefixFrom(addr, addr.BitLen()), nil
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		return netip.Prefix{}, wrong
	}
	if p.Addr().Is4In6() {
		if p.Bits() < 96 {
			return netip.Prefix{}, wrongText(text, "mixes IPv4 and IPv6", "write IPv4 networks as 10.0.0.0/8")
		}
		p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
	}
	return p, nil
}

// UnmarshalText is [ParsePrefix].
func (p *Prefix) UnmarshalText(text []byte) (err error) {
	*p, err = ParsePrefix(string(text))
	return err
}

// NetPrefixes returns the networks of list as the standard library's type.
func NetPrefixes(list []Prefix) []netip.Prefix {
	out := make([]netip.Prefix, len(list))
	for i, p := range list {
		out[i] = p.Prefix
	}
	return out
}

// Time is a point in time written as 2026-11-26T12:00:00Z (RFC 3339).
type Time struct{ time.Time }

// String returns t in UTC.
func (t Time) String() string { return t.UTC().Format(time.RFC3339) }

// MarshalText is [Time.String], for JSON and YAML.
func (t Time) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText reads a date or a time, as commands and the admin API do.
func (t *Time) UnmarshalText(text []byte) error {
	at, err := timetext.Parse(string(text))
	if err != nil {
		return wrongText(string(text), "is not a time", timetext.Forms)
	}
	t.Time = at.UTC()
	return nil
}
