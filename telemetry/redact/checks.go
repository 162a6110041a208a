package redact

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"sluice/internal/hexdigit"
)

// luhn reports whether the digits, each 0 to 9, have the check digit of ISO/IEC 7812-1.
func luhn(d []byte) bool {
	sum := 0
	for i := range d {
		n := int(d[len(d)-1-i])
		if i%2 == 1 {
			n *= 2
			if n > 9 {
				n -= 9
			}
		}
		sum += n
	}
	return sum%10 == 0
}

// mod97 continues rem with the digits and capitals of s (A is 10), modulo 97 (ISO 7064).
func mod97(rem int, s []byte) int {
	for _, c := range s {
		if c <= '9' {
			rem = (rem*10 + int(c-'0')) % 97
		} else {
			rem = (rem*100 + int(c-'A') + 10) % 97
		}
	}
	return rem
}

// numberOf returns the number that the digits stand for.
func numberOf(d []byte) (n int64) {
	for _, c := range d {
		n = n*10 + int64(c)
	}
	return n
}

// weighted returns the sum of the digits, each times its weight. The weights repeat.
func weighted(d []byte, weights ...int) (sum int) {
	for i, c := range d {
		sum += int(c) * weights[i%len(weights)]
	}
	return sum
}

// hasForm reports whether w is like form, in which A is any capital, 0 any digit, and x any hexadecimal digit.
func hasForm(w []byte, form string) bool {
	return slices.EqualFunc(w, bytesOf(form), func(c, f byte) bool {
		switch f {
		case 'A':
			return class[c]&cUpper != 0
		case '0':
			return class[c]&cDigit != 0
		case 'x':
			return hexdigit.Value(c) < 16
		}
		return c == f
	})
}

// valueOf returns the number that the digits in a text stand for, after those of n.
func valueOf(n int, text []byte) int {
	for _, c := range text {
		n = n*10 + int(c-'0')
	}
	return n
}

// isCard reports whether the digits are the number of a payment card, by its prefix, its length and the check
// digit.
func isCard(d []byte) bool {
	if len(d) < 13 || len(d) > 19 || !luhn(d) {
		return false
	}
	two, four := two(d), numberOf(d[:4])
	switch {
	case d[0] == 4:
		return len(d) == 13 || len(d) == 16 || len(d) == 19
	case two >= 51 && two <= 55, four >= 2221 && four <= 2720:
		return len(d) == 16
	case two == 34 || two == 37:
		return len(d) == 15
	case two == 36 || two == 38 || two == 30 || two == 39:
		return len(d) >= 14 && len(d) <= 19
	case slices.Contains([]int{22, 35, 50, 56, 57, 58, 60, 62, 63, 64, 65, 67, 81}, two):
		return len(d) >= 16
	}
	return false
}

// verhoeffD and verhoeffP are the tables of Verhoeff's code (dihedral group D5).
var (
	verhoeffD = [10][10]byte{
		{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, {1, 2, 3, 4, 0, 6, 7, 8, 9, 5}, {2, 3, 4, 0, 1, 7, 8, 9, 5, 6},
		{3, 4, 0, 1, 2, 8, 9, 5, 6, 7}, {4, 0, 1, 2, 3, 9, 5, 6, 7, 8}, {5, 9, 8, 7, 6, 0, 4, 3, 2, 1},
		{6, 5, 9, 8, 7, 1, 0, 4, 3, 2}, {7, 6, 5, 9, 8, 2, 1, 0, 4, 3}, {8, 7, 6, 5, 9, 3, 2, 1, 0, 4},
		{9, 8, 7, 6, 5, 4, 3, 2, 1, 0},
	}
	verhoeffP = [8][10]byte{
		{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, {1, 5, 7, 6, 2, 8, 3, 0, 9, 4}, {5, 8, 0, 3, 7, 9, 6, 1, 4, 2},
		{8, 9, 1, 6, 0, 4, 3, 5, 2, 7}, {9, 4, 5, 3, 1, 2, 6, 8, 7, 0}, {4, 2, 8, 6, 5, 7, 3, 9, 0, 1},
		{2, 7, 9, 3, 8, 0, 6, 4, 1, 5}, {7, 0, 4, 6, 9, 1, 3, 2, 5, 8},
	}
)

func verhoeff(d []byte) bool {
	c := byte(0)
	for i := range d {
		c = verhoeffD[c][verhoeffP[i%8][d[len(d)-1-i]]]
	}
	return c == 0
}

// isDate reports whether month and day are in their ranges.
func isDate(month, day int) bool { return month >= 1 && month <= 12 && day >= 1 && day <= 31 }

func two(d []byte) int { return int(d[0])*10 + int(d[1]) }

// isPESEL checks Poland's PESEL: a date with the century encoded in the month, and the weights 1 3 7 9.
func isPESEL(d []byte) bool {
	return len(d) == 11 && isDate(two(d[2:])%20, two(d[4:])) && (weighted(d[:10], 1, 3, 7, 9)+int(d[10]))%10 == 0
}

// isSteuerID checks Germany's tax id: the first digit is not 0, exactly one of the first ten digits occurs
// two or three times, and the check digit is that of ISO 7064 mod 11,10.
func isSteuerID(d []byte) bool {
	if len(d) != 11 || d[0] == 0 {
		return false
	}
	var count [10]int
	repeated, p := 0, 10
	for _, c := range d[:10] {
		count[c]++
		if count[c] == 2 {
			repeated++
		}
		p = cmp.Or((int(c)+p)%10, 10) * 2 % 11
	}
	return repeated == 1 && slices.Max(count[:]) <= 3 && (11-p)%10 == int(d[10])
}

// isNIR checks France's social security number: sex, year, month, and the key, which is 97 minus the number
// modulo 97.
func isNIR(d []byte) bool {
	return len(d) == 15 && (d[0] == 1 || d[0] == 2) && isDate(two(d[3:]), 1) &&
		97-numberOf(d[:13])%97 == numberOf(d[13:])
}

// isCPF checks Brazil's CPF: two check digits modulo 11.
func isCPF(d []byte) bool {
	return len(d) == 11 && bytes.Count(d, d[:1]) < len(d) &&
		weighted(d[:9], 10, 9, 8, 7, 6, 5, 4, 3, 2)*10%11%10 == int(d[9]) &&
		weighted(d[:10], 11, 10, 9, 8, 7, 6, 5, 4, 3, 2)*10%11%10 == int(d[10])
}

// isAHV checks Switzerland's AHV number: country 756 and the check digit of EAN-13.
func isAHV(d []byte) bool {
	return len(d) == 13 && numberOf(d[:3]) == 756 && weighted(d, 1, 3)%10 == 0
}

// isBelgian checks Belgium's national number. The key is 97 minus the first nine digits modulo 97; for people
// born since 2000, with a 2 before these digits.
func isBelgian(d []byte) bool {
	if len(d) != 11 {
		return false
	}
	n, key := numberOf(d[:9]), numberOf(d[9:])
	return 97-n%97 == key || 97-(n+2_000_000_000)%97 == key
}

// isSwedish checks the last ten digits of Sweden's personal number: YYMMDD, and a check digit. Coordination numbers add
// 60 to the day.
func isSwedish(d []byte) bool {
	month, day := two(d[2:]), two(d[4:])
	return (isDate(month, day) || isDate(month, day-60)) && luhn(d)
}

// isDanish checks that ten digits begin with DDMM, as Denmark's CPR number does.
func isDanish(d []byte) bool { return isDate(two(d[2:]), two(d)) }

// isSSN checks for a social security number in a range that the United States issue.
func isSSN(d []byte) bool {
	area := numberOf(d[:3])
	return len(d) == 9 && area != 0 && area != 666 && area < 900 && two(d[3:]) != 0 && numberOf(d[5:]) != 0
}

// isChinese checks China's resident id: a date of birth, and ISO 7064 mod 11-2.
func isChinese(d []byte, last byte) bool {
	return len(d) == 17 && (two(d[6:]) == 19 || two(d[6:]) == 20) && isDate(two(d[10:]), two(d[12:])) &&
		"10X98765432"[weighted(d, 7, 9, 10, 5, 8, 4, 2, 1, 6, 3)%11] == last
}

// isDNI checks Spain's DNI and NIE: the number modulo 23 determines the letter.
func isDNI(w []byte) bool {
	if len(w) != 9 {
		return false
	}
	first := strings.IndexByte("0123456789XYZ", w[0]) % 10
	return first >= 0 && hasForm(w[1:], "0000000A") && "TRWAGMYFPDXBNJZSQVHLCKE"[valueOf(first, w[1:8])%23] == w[8]
}

// isFiscalCode checks the form and the check letter of Italy's codice fiscale.
func isFiscalCode(w []byte) bool {
	if !hasForm(w, "AAAAAA00A00A000A") {
		return false
	}
	odd := [...]int{1, 0, 5, 7, 9, 13, 15, 17, 19, 21, 2, 4, 18, 20, 11, 3, 6, 8, 12, 14, 16, 10, 22, 25, 24, 23}
	sum := 0
	for i, c := range w[:15] {
		n := int(c - '0')
		if c >= 'A' {
			n = int(c - 'A')
		}
		if i%2 == 0 {
			n = odd[n]
		}
		sum += n
	}
	return byte('A'+sum%26) == w[15]
}

// isNINO checks the form of the United Kingdom's national insurance number,
// without blanks.
func isNINO(w []byte) bool {
	return hasForm(w, "AA000000A") &&
		strings.IndexByte("DFIQUV", w[0]) < 0 && strings.IndexByte("DFIOQUV", w[1]) < 0 && w[8] <= 'D'
}

// isHETU checks Finland's personal identity code, such as 131052-308T.
func isHETU(w []byte) bool {
	if len(w) != 11 || !hasForm(w[:6], "000000") || !hasForm(w[7:10], "000") {
		return false
	}
	century := w[6]
	isCenturyLetter := 'A' <= century && century <= 'Y'
	if century != '-' && century != '+' && !isCenturyLetter {
		return false
	}
	n := valueOf(valueOf(0, w[:6]), w[7:10])
	return "0123456789ABCDEFHJKLMNPRSTUVWXY"[n%31] == w[10]
}
