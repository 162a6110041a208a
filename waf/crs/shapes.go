package crs

import (
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// isJSON reports whether a value is a JSON object or array.
func isJSON(s string) bool { return isEnclosed(s) && gjson.Valid(s) }

// isEnclosed reports whether a value begins and ends like a JSON object or array.
func isEnclosed(s string) bool {
	if len(s) < 2 {
		return false
	}
	first, last := s[0], s[len(s)-1]
	object := first == '{' && last == '}'
	array := first == '[' && last == ']'
	return object || array
}

// isRepository reports whether a value is the address of a git repository, possibly followed by a path.
func isRepository(s string) bool { return strings.Contains(s, ".git/") && repository().MatchString(s) }

var repository = expression(`^(?:https?://|ssh://|git@)[\w.@:-]+/[\w./-]*\w\.git/[\w/-]*$`)

// isTemplate reports whether a value has placeholders, and no other characters with a meaning for a shell.
func isTemplate(s string) bool {
	return strings.Contains(s, "${") && !strings.ContainsAny(placeholders().ReplaceAllString(s, ""), "$`;|&<>(){}\n")
}

var placeholders = expression(`\$\{[a-z]{3,20}\}`)

// isFormula reports whether a value is a spreadsheet formula such as =SUM(B2:B9). It excludes calls of programs
// such as =cmd|…!A1.
func isFormula(s string) bool { return len(s) > 3 && s[0] == '=' && formula().MatchString(s) }

var formula = expression(`^=[A-Z][A-Z0-9.]*\((?:[^"'|\\]|"[^"'|\\]*")*\)$`)

// isPicture reports whether a value is a picture as an address, in Base64 or in SVG.
func isPicture(s string) bool {
	rest, is := strings.CutPrefix(s, "data:image/")
	return is && (strings.HasPrefix(rest, "svg") || !strings.ContainsAny(rest, "<'\""))
}

// isProgram reports whether a value has the size of a program: several lines, a line with blocks, or a long one.
func isProgram(s string) bool {
	if len(s) > 400 {
		return true
	}
	severalLines := len(s) > 40 && strings.Count(s, "\n") > 1
	hasBlocks := len(s) > 80 && strings.Contains(s, ") { ")
	return severalLines || hasBlocks
}

// isPassage reports whether a value has the size of a text without its words: lines of code, of a log or of a table.
func isPassage(s string) bool {
	return len(s) > 40 && strings.Count(s, "\n") > 1 && strings.Count(s, " ") >= manyWords
}

// isMarkdown reports whether a value begins as a heading, an item of a list or an example does in Markdown or
// reStructuredText, or with a code block.
func isMarkdown(s string) bool {
	if len(s) < 4 {
		return false
	}
	if beginsWithFence(s) {
		return true
	}
	if strings.HasSuffix(s, "---") || strings.HasSuffix(s, "===") {
		return len(s) <= longestLine && underlined().MatchString(s)
	}
	return strings.IndexByte("#*->", s[0]) >= 0 && blockMark().MatchString(s[:min(len(s), longestLine)])
}

// beginsWithFence reports whether a value has a fenced code block, with at most plain words before it.
func beginsWithFence(s string) bool {
	words, block, _ := strings.Cut(s, "```")
	words = strings.TrimRight(words, ":?! \r\n")
	return strings.Contains(block, "\n```") && (words == "" || isName(words))
}

var (
	blockMark  = expression(`^(?:(?:#{2,6}|>>>) [\pL\x60\[*_]|[#*-] (?:\p{Lu}\p{Ll}+[ :,]|\x60+[\w\[][^\s\x60]*\x60|\[|\*\*))`)
	underlined = expression(`^\p{Lu}\p{Ll}[\pL\d .,:/-]*\r?\n[-=]+$`)
)

// longestLine bounds the values that are taken for a heading or a short sentence.
const longestLine = 200

// isSentence reports whether a value is a short sentence: a few words from a capital to a full stop. An injection must
// deal with what follows it, and so ends otherwise.
func isSentence(s string) bool {
	if len(s) < 2*someWords || len(s) > longestLine || s[0] < 'A' || s[0] > 'Z' {
		return false
	}
	first, rest, _ := strings.Cut(s, " ")
	beginsSo := isName(first) && rest != "" && 'a' <= rest[0] && rest[0] <= 'z' && !strings.Contains(first, "'")
	endsSo := strings.IndexByte(".:?!", s[len(s)-1]) >= 0 && !strings.HasSuffix(s, "..")
	return beginsSo && endsSo && !strings.ContainsAny(s, "#;<\n") && !strings.Contains(s, "--") && reads(s, someWords)
}

// isLabel reports whether a value is a name in capitals with a word in parentheses. JavaScript has no such functions.
func isLabel(s string) bool { return strings.Contains(s, " (") && label().MatchString(s) }

var label = expression(`^[A-Z]\w*(?: \w+)? \([A-Za-z][\w /-]*\)(?:\.\w+)?$`)

// isNumbered reports whether a value is a name with the number of a copy: file (1).txt.
func isNumbered(s string) bool { return strings.Contains(s, ")") && numbered().MatchString(s) }

var numbered = expression(`^(?:[\w ./!,-]|[^[:ascii:]])+\(\d+\)[\w ./-]*$`)

// isQuotation reports whether a value is a name in quotes, as people write it to search for it.
func isQuotation(s string) bool {
	return len(s) > 2 && s[0] == '"' && s[len(s)-1] == '"' && isName(s[1:len(s)-1])
}

// isRoute reports whether a value is a path with parameters in brackets, as in the files of Next.js. For a shell, such
// a segment is one character.
func isRoute(s string) bool { return strings.Contains(s, "/[") && route().MatchString(s) }

var route = expression(`^/?(?:(?:@?[\w.-]+|\([\w.-]+\)|\[\[?[\w.-]+\]\]?)(?:/|$))+$`)

// isRichText reports whether a value is HTML with only the elements and attributes that editors of text write.
func isRichText(s string) bool { return strings.Contains(s, ">") && richText().MatchString(s) }

var richText = expression(`^(?:[^<>"'\\]*</?(?:a|b|blockquote|br|code|div|em|h\d|hr|i|img|li|ol|p|pre|s|span|` +
	`strong|su[bp]|table|tbody|t[dhr]|u|ul)(?:\s+(?:(?:align|alt|class|height|href|rel|src|target|title|width)="[^"<>]*"|` +
	`style="[\w\s:;,.#%-]*"))*\s*/?>)+[^<>"'\\]*$`)

// isXML reports whether a value is an XML document whose root element is unknown to HTML.
func isXML(s string) bool {
	if len(s) < 8 || s[0] != '<' || s[len(s)-1] != '>' {
		return false
	}
	if _, rest, found := strings.Cut(s, "?>"); found && strings.HasPrefix(s, "<?xml ") {
		s = strings.TrimSpace(rest)
	}
	m := element().FindStringSubmatch(s)
	return m != nil && !ofHTML.has(strings.ToLower(m[1])) && strings.HasSuffix(s, "</"+m[1]+">")
}

var element = expression(`^<([A-Za-z][\w.-]*(?::[\w.-]+)?)[\s>]`)

// ofHTML are the elements that browsers know.
var ofHTML = set("a abbr address applet area article aside audio b base bdi bdo bgsound big blink blockquote body br " +
	"button canvas caption center cite code col colgroup command content data datalist dd del details dfn " +
	"dialog dir div dl dt element em embed fieldset figcaption figure font footer form frame frameset h1 h2 " +
	"h3 h4 h5 h6 head header hgroup hr html i iframe image img input ins isindex kbd keygen label layer " +
	"legend li link listing main map mark marquee math menu menuitem meta meter multicol nav nextid nobr " +
	"noembed noframes noscript object ol optgroup option output p param picture plaintext portal pre " +
	"progress q rb rp rt rtc ruby s samp script search section select shadow slot small source spacer span " +
	"strike strong style sub summary sup svg table tbody td template textarea tfoot th thead time title tr " +
	"track tt u ul var video wbr xml xmp xss")

// isName reports whether a value is a word, an email address, or a name of several words: letters, spaces, hyphens
// and the like, and at most one apostrophe. Digits and @ are only allowed in a single word.
func isName(s string) bool {
	var quotes, ats int
	var digits, spaces bool
	for i := range len(s) {
		switch c := s[i]; {
		case isLetter(c), c >= 0x80, c == '_', c == '.', c == ',', c == '-' && (i == 0 || s[i-1] != '-'):
		case '0' <= c && c <= '9':
			digits = true
		case c == ' ':
			spaces = true
		case c == '\'':
			quotes++
		case c == '@' && i > 0:
			ats++
		default:
			return false
		}
	}
	if s == "" || quotes > 1 || ats > 1 {
		return false
	}
	oneWord := !spaces && quotes == 0
	return oneWord || (!digits && ats == 0)
}

// isLines reports whether a value is a few lines of words and numbers that begin with a capital, as a short letter or
// an address is. Shells know their commands only in lower case.
func isLines(s string) bool {
	if !strings.Contains(s, "\n") {
		return false
	}
	digitAsLetter := func(r rune) rune {
		if '0' <= r && r <= '9' {
			return 'N'
		}
		return r
	}
	for line := range strings.Lines(s) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		beginsInLowerCase := 'a' <= line[0] && line[0] <= 'z'
		if beginsInLowerCase || !isName(strings.Map(digitAsLetter, line)) {
			return false
		}
	}
	return true
}

// isToken reports whether a value is long and has only the characters of Base64 and similar encodings. Without
// quotes, brackets and white space, it cannot be an injection.
func isToken(s string) bool {
	if len(s) < 40 {
		return false
	}
	for i := range len(s) {
		if !ofBase64(s[i]) && s[i] != '.' && s[i] != '~' {
			return false
		}
	}
	return !strings.Contains(s, "..") && !strings.Contains(s, "//") && s[0] != '/'
}

// ofBase64 reports whether Base64 has the character, in the usual form or in that for URLs.
func ofBase64(c byte) bool {
	return isLetter(c) || ('0' <= c && c <= '9') || strings.IndexByte("+/=-_", c) >= 0
}

// Lengths in an encoded file that ends a value.
const (
	inspectedOfTail = 1 << 10 // of its beginning, which tells serialized objects, and ends what stands before it
	wrappedLine     = 60      // PEM and MIME wrap lines at 64 and 76 characters
)

// withoutTail shortens a value that ends with a long text in Base64, such as a file in a JSON document. Such a text
// has no character that an attack needs, so its beginning is enough for the built-in rules, whatever its size.
func withoutTail(s string) string {
	if len(s) <= inspectedOfTail {
		return s
	}
	begin, last := len(strings.TrimRight(s, "=\r\n")), true // an equals sign elsewhere may belong to an event handler
	for end := begin; ; last = false {
		for begin > 0 && ofBase64(s[begin-1]) && s[begin-1] != '=' {
			begin--
		}
		tooShort := !last && end-begin < wrappedLine
		if begin == 0 || s[begin-1] != '\n' || tooShort {
			break
		}
		begin--
		if begin > 0 && s[begin-1] == '\r' {
			begin--
		}
		end = begin
	}
	return s[:min(len(s), begin+inspectedOfTail)]
}

// manyWords is the number of words from which a value is a text. Attacks have up to five words besides those of
// SQL.
const manyWords = 6

// someWords is the number of words from which a value is a phrase, such as a title.
const someWords = 3

// reads reports whether a value has enough words, two or more: letters with white space before them, and white space
// or punctuation after them, or a remark in parentheses. Words of SQL do not count. In Chinese and similar scripts,
// two characters count as a word.
func reads(s string, enough int) bool {
	if !mayHaveWords(s) {
		return false
	}
	var words, start, characters int
	for i := 0; i <= len(s) && words < enough; i++ {
		c := byte(' ')
		if i < len(s) {
			c = s[i]
		}
		switch {
		case isLetter(c), c >= 0x80:
			if 0xe3 <= c && c <= 0xed { // the first byte of such a character
				characters++
				if characters%2 == 0 {
					words++
				}
			}
		case c == ' ', c == '\n', c == '\t', c == '\r':
			if start >= 0 && i > start && !ofSQL.hasAnyCase(s[start:i]) {
				words++
			}
			start = i + 1
		case start == i && strings.IndexByte(`*_"[`, c) >= 0: // emphasis, quotations and links of Markdown
			start++
		case start >= 0 && endsWord(s[i:]), c == '<':
			if start >= 0 && i > start && !ofSQL.hasAnyCase(s[start:i]) {
				words++
			}
			start = -1
		case (c == '-' || c == '\'') && start >= 0 && i > start && i+1 < len(s) && isLetter(s[i+1]):
		case c == '(' && start == i && i > 0 && isRemark(s[i:]):
			words++
			start = -1
		case c == '>': // the end of a tag
			start = i + 1
		default:
			start = -1
		}
	}
	return words >= enough
}

// mayHaveWords reports whether a second word can begin in s: behind white space or a tag, or in another script.
func mayHaveWords(s string) bool {
	return slices.ContainsFunc(bytesOf(s), func(c byte) bool { return c <= ' ' || c == '>' || c >= 0xe3 })
}

// endsWord reports whether s begins with punctuation or the end of an emphasis, and white space behind it, or with the
// address of a link.
func endsWord(s string) bool {
	rest := strings.TrimLeft(s[:min(len(s), 6)], `,.?!:;*_"]`)
	endsText := len(s) < 6 && rest == ""
	spaceFollows := rest != "" && rest[0] <= ' ' && s[0] > ' '
	return endsText || spaceFollows || strings.HasPrefix(s, "](http")
}

// isRemark reports whether s begins with a word or a number in parentheses.
func isRemark(s string) bool {
	inner, _, closed := strings.Cut(s[1:min(len(s), 40)], ")")
	const plain = "abcdefghijklmnopqrstuvwxyz0123456789.:+~-"
	return closed && inner != "" && strings.Trim(strings.ToLower(inner), plain) == ""
}

// ofSQL are the words that SQL injections use.
var ofSQL = set("all and as asc between by case cast char concat convert count create declare delete desc distinct drop else end exec " +
	"exists from group having if in insert into is join like limit not null offset on or order row select set sleep table then top union update values when where with")
