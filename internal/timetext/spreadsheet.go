package timetext

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// sheetDate matches a date that ends with a year of four digits. A weekday may precede it, and a time may follow.
var sheetDate = regexp.MustCompile(`(?i)^(?:[a-z]+day, )?(\d\d?|[a-z]+)[-/. ]+(\d\d?|[a-z]+)[-/., ]+(\d{4}),?( .*)?$`)

// YearFirst rewrites a date of a spreadsheet, such as 31.01.2027 or Jan 5, 2027, for [Parse]. It returns other texts
// unchanged, among them dates such as 01/02/2027, which have two readings. Only tables are read this way: a script
// that relied on it would work on some days and fail on others.
func YearFirst(text string) string {
	parts := sheetDate.FindStringSubmatch(text)
	if parts == nil {
		return text
	}
	day, month := dayAndMonth(parts[1], parts[2])
	otherDay, otherMonth := dayAndMonth(parts[2], parts[1])
	if month == 0 {
		day, month = otherDay, otherMonth
	}
	ambiguous := otherMonth != 0 && otherMonth != month
	if month == 0 || ambiguous {
		return text
	}
	return fmt.Sprintf("%s-%02d-%02d%s", parts[3], month, day, parts[4])
}

// dayAndMonth reads a number, and the number or the English name of a month. It returns zeros for anything else.
func dayAndMonth(dayText, monthText string) (int, time.Month) {
	day, err := strconv.Atoi(dayText)
	if err != nil {
		return 0, 0
	}
	number, _ := strconv.Atoi(monthText) // 0 for a name
	for month := time.January; month <= time.December; month++ {
		named := len(monthText) >= 3 && strings.HasPrefix(strings.ToLower(month.String()), strings.ToLower(monthText))
		if named || number == int(month) {
			return day, month
		}
	}
	return 0, 0
}
