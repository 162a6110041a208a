package crs

import (
	"fmt"
	"testing"
)

// judgeValues sends each value in a query, a form and JSON.
func judgeValues(t *testing.T, name string, refused bool, values ...string) {
	t.Helper()
	for _, value := range values {
		for _, r := range withArgument("/api/notes", name, value) {
			judge(t, r, refused)
		}
	}
}

func TestShortFormulasPass(t *testing.T) {
	judgeValues(t, "text", false,
		"sin(x)/x", "sin(x)^2 + cos(x)^2 = 1", "sqrt(a^2+b^2)", "exp(-x^2/2)", "2 * pi() * r", "avg(price) * 1.2",
		"max(a,b)", "2log(1+x) >= -1", "(1+2)=(2+1)", "$f(x)$", "ln(α)/0.05", "=sum(a1:a3)/2", `=IF(A1>5,"yes","no")`)
	judgeValues(t, "text", true,
		"1-sleep(5)", "abs(1) or 1=1", "(1)or(1)", "abs(1)--", "if(salary>5,1,0)", "1+ascii(user())", "$(id)$",
		"exp(~(select*from(select user())x))", "a<svg/onload=f(1)", "(system)(id)", "../../f(1)/../etc/passwd")
	judgeValues(t, "id", true, "sqrt(4)/2")
	judge(t, get("/api/notes?text=1%3C(id)"), true)
}

// The engine reads the low byte of a letter, which is a quote or an operator for some in each of these scripts.
func TestAddressesInOtherScriptsPass(t *testing.T) {
	judgeValues(t, "address", false,
		"Таиланд 5, 76213 Сирия", "Братислава (Торбеј), 34", "اتحادیه مومر 40", "869 صاد زنر راه روئت 258",
		"שד' רוטשילד 1 - קומה ב'", "Γ' Σεπτεμβρίου 5 & Πατησίων", "9 Smith Alley\nRD 7\nManawapo 6444")
	for _, first := range []rune{0x400, 0x500, 0x600, 0x900, 0xe00, 0x4e00, 0xac00} {
		for _, low := range `'"#;=` {
			letter := string(first + low)
			judgeValues(t, "address", false, fmt.Sprintf("%[1]s%[2]c%[1]s 5, %[2]c%[2]c %[1]s", letter, first+'-'))
		}
	}
	judgeValues(t, "address", true, "Москва' OR 'я'='я", "1＇ OR ＇1＇=＇1", "1ʼ OR ʼ1ʼ=ʼ1", "1\u00a0OR\u00a01=1", "a\nrm -rf 5")
}

func TestLinesOfDocumentationPass(t *testing.T) {
	judgeValues(t, "text", false,
		"#### exec(path [, args...])", "* `ffi.unpack()`_", "Deprecations from 1.4\n---------------------",
		"Handles both 'deflate' and 'gzip' types of compression.", "Default value: ``[]``",
		"There are clients in other languages, too:\n- [PHP](https://example.com/php)",
		"Fix the detection of libintl on macOS (work\n  by Jonas) (!2109)",
		"This is a simple clock that implements sleep().",
		"Fix a bug in the alternate character set handling of terminals",
		"Returns what the service has sent:\n    dict: The names and their values",
		"Version 2 is out\n - Javascript: the builds now include all symbols (finally).")
	judgeValues(t, "text", true,
		"## Notes' OR 1=1--", "- sleep(5)", "Thanks for that <script>alert(1)</script>.", "[php]system($a)[/php]",
		"admin)(|(uid=*", "dict://a.example:11211/stat", `<a href="javascript: open (1)">a</a>`)
}
