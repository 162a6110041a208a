package crs

import (
	"maps"
	"mime"
	"slices"
	"strings"
	"unicode/utf8"

	"sluice/internal/sniff"
)

// A bundle is a body of the type multipart/mixed or multipart/related. Rack, and so Rails, reads it as a form. Most
// senders write batches of requests, SOAP attachments and medical images, whose parts have no names, and are less
// strict than browsers. So a bundle is rewritten to the form that a service may find in it, and inspected as that.

func isBundle(contentType string) bool {
	media := sniff.MediaOf(contentType)
	return media == "multipart/mixed" || media == "multipart/related"
}

// withBundleAsForm returns a request with a form in place of its bundle. It returns r itself if that has no bundle, or
// one whose parts are uncertain.
func withBundleAsForm(r *Request, limits *Limits) *Request {
	contentTypes := r.Header["Content-Type"]
	if len(contentTypes) == 0 || !isBundle(contentTypes[0]) {
		return r
	}
	changed := *r
	changed.Body = bundleAsForm(text(r.Body), contentTypes[0], limits.Parts)
	if changed.Body == nil {
		return r
	}
	if _, _, err := mime.ParseMediaType(contentTypes[0]); err != nil {
		changed.Header = maps.Clone(r.Header)
		changed.Header["Content-Type"] = slices.Concat([]string{withQuotes(contentTypes[0])}, contentTypes[1:])
	}
	return &changed
}

// withQuotes quotes the parameters of a content type. Clients write type=application/dicom, which the engine refuses.
func withQuotes(contentType string) string {
	parameters := strings.Split(contentType, ";")
	for i, parameter := range parameters {
		name, value, found := strings.Cut(parameter, "=")
		if found && !strings.Contains(value, `"`) {
			parameters[i] = name + `="` + strings.TrimSpace(value) + `"`
		}
	}
	return strings.Join(parameters, ";")
}

// bundleBoundary is [boundary] for a bundle. Its other parameters may have any form.
func bundleBoundary(contentType string) (border string, sure bool) {
	const key = "boundary"
	value, mentions := "", 0
	for parameter := range strings.SplitSeq(contentType, ";") {
		name, rest, _ := strings.Cut(strings.TrimSpace(parameter), "=")
		if strings.EqualFold(name, key) {
			value = rest
		}
		if strings.Contains(strings.ToLower(name), key) {
			mentions++
		}
		mentions += strings.Count(strings.ToLower(rest), key+"=")
	}
	if len(value) >= 2 && value[0] == '"' && value[len(value)-1] == '"' {
		value = value[1 : len(value)-1]
	} else if strings.ContainsAny(value, " \t") { // services differ in where it ends
		return "", false
	}
	isPlain := len(value) <= longestBoundary && isPlainBoundary(value) && !strings.Contains(value, ",")
	return "--" + value, mentions == 1 && isPlain
}

// longestBoundary is above the 70 characters of RFC 2046, which some senders exceed. It fits in [completion].
const longestBoundary = 100

// withoutPreamble returns a bundle from its first delimiter on, or "" if it has none.
func withoutPreamble(body, border string) string {
	if strings.HasPrefix(body, border) {
		return body
	}
	at, found := nextDelimiter(body, border)
	if !found {
		return ""
	}
	return body[at:]
}

// bundleAsForm returns the form in a bundle, with at most most+1 parts. It returns nil if the parts are uncertain.
func bundleAsForm(body, contentType string, most int) (form []byte) {
	border, sure := bundleBoundary(contentType)
	if !sure {
		return nil
	}
	body, found := strings.CutPrefix(withoutPreamble(body, border), border)
	if !found {
		return nil
	}
	lineEnd := "\r\n"
	if strings.HasPrefix(body, "\n") { // as Python's package email writes it
		lineEnd = "\n"
		if head, _, found := strings.Cut(body, "\r\n\r\n"); found && namesField(head) {
			return nil // Rack takes all that for one head
		}
	}
	afterFile := false
	for parts := 0; parts <= most && !strings.HasPrefix(body, "--"); parts++ {
		end, more := nextDelimiter(body, border)
		if !more || !strings.HasSuffix(body[:end], lineEnd) {
			return nil
		}
		section := body[:end]
		body = body[end+len(border):]
		// A nested boundary may begin with this one. Some services find a part there, and for others the last one
		// goes on, which hides nothing if that is a file.
		suffix, rest, _ := strings.Cut(section, lineEnd)
		if suffix != "" && (!afterFile || strings.ContainsAny(suffix, ":\r\n")) {
			return nil
		}
		if strings.HasSuffix(suffix, "--") && strings.TrimSpace(rest) == "" {
			continue
		}
		head, content, found := strings.Cut(section[len(suffix):], lineEnd+lineEnd)
		if !found {
			return nil
		}
		content = strings.TrimSuffix(content, lineEnd)
		head = asFormHead(strings.ReplaceAll(head, lineEnd, "\r\n"), content) + "\r\n\r\n"
		afterFile = isFilePart(head)
		if afterFile && !sniff.MayBeJSON(bytesOf(content)) { // no rule reads any other file
			content = ""
		}
		form = append(form, border+head...)
		form = append(form, content...)
		form = append(form, "\r\n"...)
	}
	if rest, ended := strings.CutPrefix(body, "--"); ended {
		rest = strings.TrimLeft(rest, " \t")
		_, more := nextDelimiter(rest, border)
		lineGoesOn := rest != "" && rest[0] != '\r' && rest[0] != '\n'
		if more || lineGoesOn {
			return nil // parts after the end, which some services read
		}
	}
	return append(form, border+"--\r\n"...)
}

const (
	formDisposition = "\r\nContent-Disposition: form-data;"
	someName        = " name=part;" // for a part that has none
)

// asFormHead returns the head that a part of a bundle has in a form. Each of its lines follows a line end. A part that
// no service can ask for by name becomes a file, and so does an attachment. A head that services may read in different
// ways stays as it is.
func asFormHead(head, content string) string {
	if !namesField(head) || isAttachment(head, content) {
		return formDisposition + someName + " filename=attachment"
	}
	var others strings.Builder
	parameters, dispositions := "", 0
	for line := range strings.SplitSeq(strings.TrimPrefix(head, "\r\n"), "\r\n") {
		name, value, _ := strings.Cut(line, ":")
		if strings.EqualFold(name, "Content-Disposition") {
			_, parameters, _ = strings.Cut(value, ";")
			dispositions++
		} else {
			others.WriteString("\r\n" + line)
		}
	}
	if dispositions > 1 {
		return head
	}
	for _, parameters := range []string{parameters, someName + parameters} {
		var p part
		switch sure := p.readDisposition("form-data;" + parameters); {
		case sure && p.filename != "":
			return formDisposition + parameters
		case sure:
			return formDisposition + strings.TrimSuffix(parameters, ";") + others.String()
		}
	}
	return head
}

// isAttachment reports whether a part with a name and no file name counts as a file. Rack takes it for a field whatever
// its type, so the type alone must not decide. Either its name is a label, which forms hardly use, or its content is
// not UTF-8, which Rails rejects unless it is text/plain with another charset.
func isAttachment(head, content string) bool {
	head = strings.ToLower(head)
	has := func(word string) bool { return strings.Contains(head, word) }
	if has("form-data") || has("filename") || has("text/plain") {
		return false
	}
	return isBinary(content) || (has("content-type:") && !namesField(partLabel().ReplaceAllString(head, " ")))
}

// partLabel matches the names that senders give to attachments and to the items of a batch: a.jpg, item1, rootpart.
var partLabel = expression(`(?:\r\ncontent-id:|;\s*name=)[ \t]*"?(?:[\w.-]*[\d.]|(?:root|soap|envelope|[\w-]*part)\b)`)

// isBinary reports whether a content is not UTF-8. Its end may lie within a character.
func isBinary(content string) bool {
	for cut := range min(utf8.UTFMax, len(content)+1) {
		if utf8.ValidString(content[:len(content)-cut]) {
			return false
		}
	}
	return true
}

// namesField reports whether a service may find the name of a field or a file in the head of a part. Without a name in
// Content-Disposition, Rack takes Content-ID for it, or else Content-Type.
func namesField(head string) bool {
	head = strings.ToLower(head)
	if _, rest, found := strings.Cut(head, "content-disposition"); found && strings.Contains(rest, "name") {
		return true
	}
	for _, field := range []string{"content-id:", "content-type:"} {
		for _, value := range strings.Split(head, field)[1:] {
			if beginsWithFieldName(value) {
				return true
			}
		}
	}
	return false
}

// beginsWithFieldName reports whether the value of a header is like q or user[name], and not like <a@b>, 1 or text/xml.
func beginsWithFieldName(value string) bool {
	value = strings.TrimLeft(value, " \t\r\n\v\f[]")
	if value == "" || (!isLetter(value[0]) && value[0] != '_') {
		return false
	}
	rest := strings.TrimLeft(value, "abcdefghijklmnopqrstuvwxyz0123456789_-")
	return rest == "" || strings.IndexByte("[]\r\n \t", rest[0]) >= 0
}

// isBundledFile is [isFilePart] for a bundle. content may be only the beginning.
func isBundledFile(head, content, lineEnd string) bool {
	lines := strings.ReplaceAll(strings.TrimSuffix(head, lineEnd+lineEnd), lineEnd, "\r\n")
	isOneHead := strings.HasPrefix(head, lineEnd) && strings.Count(lines, "\n") == strings.Count(lines, "\r\n")
	return isOneHead && isFilePart(asFormHead(lines, content)+"\r\n\r\n")
}

// mentionsPartHeader reports whether a text has the name of a header that [namesField] looks for. It is fast on files.
func mentionsPartHeader(s string) bool {
	for {
		before, after, found := strings.Cut(s, "-")
		if !found {
			return false
		}
		follows := func(word string) bool { return strings.EqualFold(after[:min(len(after), len(word))], word) }
		isContent := strings.EqualFold(before[max(0, len(before)-len("content")):], "content")
		if isContent && (follows("disposition") || follows("id:") || follows("type:")) {
			return true
		}
		s = after
	}
}
