package crs

// narrowings are parts of patterns of the Core Rule Set that match ordinary texts, and what stands for them in the
// profile for APIs. The rules keep their ids, so exclusions keep working. The first text of each pair must occur in its
// file, which an upgrade of the rule set shows at once.
var narrowings = []struct{ file, old, with string }{
	// 921200: an LDAP injection closes a parenthesis that the value has not opened, also not on an earlier line.
	{"921-PROTOCOL-ATTACK", `"@rx ^[^!&\(\):<>\|~]*\)`, `"@rx \A[^!&\(\):<>\|~]*\)`},
	// 933100: [PHP] is the text of a link, or a label, unless code or the closing tag follows.
	{"933-APPLICATION-ATTACK-PHP", `\[[/\x5c]?php\]`, `\[[/\x5c]php\]|\[php\][a-z$@]`},
	// 942160: sleep() without an argument is the name of a function.
	{"942-APPLICATION-ATTACK-SQLI", `(?i:sleep\s*?\(.*?\)|`, `(?i:sleep\s*?\(\s*[^\s)].*?\)|`},
	// 942240: ALTER is a whole word; "alternate character set" is no statement.
	{"942-APPLICATION-ATTACK-SQLI", `(?i)alter[\s\x0b]*?[0-9A-Z_a-z]+`, `(?i)alter[\s\x0b]+[0-9A-Z_a-z]+`},
	// 942550: backticks mark code in texts. No database takes them for the quotes of a JSON literal.
	{
		"942-APPLICATION-ATTACK-SQLI",
		"(?i)[\\\"'`][\\[\\{][^#\\]\\}]*[\\]\\}]+[\\\"'`]|", `(?i)[\"'][\[\{][^#\]\}]*[\]\}]+[\"']|`,
	},
}

// narrowPatterns applies the narrowings.
func (f rootFS) narrowPatterns() {
	for _, n := range narrowings {
		f.replace("@owasp_crs/REQUEST-"+n.file+".conf", n.old, n.with)
	}
}
