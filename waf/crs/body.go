package crs

import (
	"cmp"
	"iter"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"sluice/internal/sniff"
	"sluice/waf/prefilter"
)

// read reads the head, the parts of a body, and the alternative parsings.
func (in *inspection) read(r *Request, limits *Limits) limitName {
	p := &in.parsed
	in.scan.Work += UnpackPrice*r.Packed + readPrice(r.Body, p.kind)
	if in.scan.Exceeded() {
		return "work"
	}
	p.readHead(r)
	if len(r.Body) > 0 && len(r.Header["Content-Type"]) > 1 {
		p.ambiguity = "content_type" // some services use the first, others the last
	}
	switch p.kind {
	case KindMultipart:
		p.parts, p.form = readForm(p.parts, text(r.Body), p.contentType, limits.Parts)
		if p.form == formBroken {
			p.ambiguity = "multipart"
		}
		if len(p.parts) > limits.Parts {
			return "parts"
		}
		for i := range p.parts {
			if len(p.parts[i].name) > limits.NameLength {
				return "name_length"
			}
		}
	case KindXML:
		p.xml = readXML(text(r.Body), true)
		if p.xml.broken && !in.e.profile.Web {
			if doc := readXML(plainXML(text(r.Body)), false); !doc.broken {
				p.xml, p.ownParsing = doc, true
			}
		}
		if p.xml.tooManyAttributes {
			return "arguments"
		}
	}
	if !in.e.profile.Web {
		p.post = p.appendFileNames(p.post)
	}
	if p.form == formAmbiguous {
		p.post = p.appendPossibleFields(p.post, in.e.profile.Second)
	}
	p.numAlternatives = len(p.post)
	if !in.e.profile.Second {
		return ""
	}
	var x limitName
	p.post, x = p.alternativeParsings(p.post, r, limits, in.e.textsOnly)
	if in.e.whole && (p.kind == KindForm || p.kind == KindText) {
		p.post = p.texts.appendRivals(p.post, text(r.Body))
	}
	p.numAlternatives = len(p.post)
	if x == "" && len(p.get)+len(p.post) > limits.Arguments {
		return "arguments"
	}
	return x
}

// readBody reads a body and checks its values with the prefilter. complete is false when the engine must read the
// whole body.
func (in *inspection) readBody(r *Request, set *Settings) (x limitName, complete bool) {
	p, s := &in.parsed, in.scan
	body := text(r.Body)
	s.Value(prefilter.BodyProcessor, "", processors[p.kind])
	switch p.kind {
	case KindJSON:
		return in.readJSON(body, &set.Limits)
	case KindForm, KindText:
		p.body = body
		if p.kind == KindText && in.e.byContext {
			if x, ok := in.readPackets(body, &set.Limits); ok {
				return x, true
			}
		}
		if p.kind == KindText && in.e.byContext && (!mayBeForm(p.contentType, body) || in.setting.file) {
			p.ownParsing = true
			return in.readText(body, sniff.MediaOf(p.contentType), &set.Limits)
		}
		p.post = p.texts.appendQuery(p.post, body)
		s.Value(prefilter.Body, "", body)
		s.Value(prefilter.BodyLength, "", strconv.Itoa(len(body)))
	case KindXML:
		if p.xml.broken {
			return "", false
		}
		for i, text := range p.xml.texts {
			s.View(in.contextOfText(i))
			in.value(prefilter.XMLText, "", text)
		}
		for _, text := range p.xml.attributes {
			if in.e.byContext {
				s.View(widestContextOfAttribute(text))
			}
			in.value(prefilter.XMLAttribute, "", text)
		}
		s.View(inFull)
	case KindMultipart:
		if p.form == formClear {
			in.prefilterParts()
			break
		}
		if !in.enter(r.Waiter) {
			return "", false // the caller sees that it was given up
		}
		return "", in.readByEngine(r)
	}
	return "", true
}

// readJSON lists the values of a document, or of a sequence of them. complete is false when the engine must read the
// whole body.
func (in *inspection) readJSON(body string, limits *Limits) (x limitName, complete bool) {
	p := &in.parsed
	switch {
	case strings.HasPrefix(body, recordSeparator):
		p.ownParsing = true
		x = in.readDocuments(strings.SplitSeq(body, recordSeparator), limits)
	case gjson.Valid(body):
		p.post, p.numbers, x = p.texts.flattenJSON(p.post, body, limits, in.e.textsOnly)
		if x == "arguments" {
			return "", false // the engine reports it
		}
	case in.e.profile.Web:
		return "", false
	default: // the service reports the error
		p.ownParsing = true
		p.post = appendBroken(p.post, body)
	}
	p.data = append(p.data, span{p.numAlternatives, len(p.post)})
	return x, true
}

// readDocuments lists the values of several texts of JSON.
func (in *inspection) readDocuments(documents iter.Seq[string], limits *Limits) (x limitName) {
	p := &in.parsed
	for one := range documents {
		one = strings.TrimSpace(one)
		if isDeepJSON(bytesOf(one), limits.Depth) {
			return "depth"
		}
		if !gjson.Valid(one) {
			p.post = appendBroken(p.post, one)
			continue
		}
		var n int
		p.post, n, x = p.texts.flattenJSON(p.post, one, limits, in.e.textsOnly)
		p.numbers += n
		if x != "" || len(p.post)-p.numbers > limits.Arguments {
			return cmp.Or(x, "arguments")
		}
	}
	return ""
}

// readText lists the values of a body that is not a form: lines of JSON, or a text.
func (in *inspection) readText(body, media string, limits *Limits) (x limitName, complete bool) {
	p := &in.parsed
	in.prefilterText(body)
	switch {
	case !isTextType(media) && (strings.IndexByte(body, 0) >= 0 || !utf8.ValidString(body)): // not a text
		return "", true
	case in.e.profile.Second && isJSON(strings.TrimSpace(body)): // alternativeParsings lists it
	case strings.Contains(media, "json"):
		if x := in.readDocuments(strings.Lines(strings.ReplaceAll(body, recordSeparator, " ")), limits); x != "" {
			return x, true
		}
	case strings.HasSuffix(media, "graphql"):
		p.post = append(p.post, pair{"query", body})
	case strings.HasSuffix(media, "/sql") && !in.setting.file:
		p.post = append(p.post, pair{"sql", body})
	default:
		p.post = append(p.post, pair{"body", body})
	}
	if media != "text/plain" {
		p.data = append(p.data, span{p.numAlternatives, len(p.post)})
	}
	return "", true
}

// prefilterText checks a body that is not a form as a whole.
func (in *inspection) prefilterText(body string) {
	s := in.scan
	s.View(inCode)
	s.Value(prefilter.Body, "", body)
	s.View(inFull)
	s.Value(prefilter.BodyLength, "", strconv.Itoa(len(body)))
}

// mayBeForm reports whether a service may read a body of another type as a form: it begins with a name and a value.
// A text type with a format of its own is never a form.
func mayBeForm(contentType, body string) bool {
	media := sniff.MediaOf(contentType)
	if media != "text/plain" && isTextType(media) {
		return false
	}
	if media != "" && !utf8.ValidString(body) {
		return false
	}
	name, _, found := strings.Cut(body, "=")
	return found && !strings.ContainsAny(name, " \r\n\t<{\x00")
}

// IsUntypedForm reports whether a body without a type begins like a form. Files of settings and logs have names and
// values too, but in lines.
func IsUntypedForm(begin []byte) bool {
	return mayBeForm("", text(begin)) && !strings.Contains(text(begin), "\n")
}

func isTextType(media string) bool {
	major, minor, _ := strings.Cut(media, "/")
	return major == "text" || textTypes.has(minor)
}

// value checks what the engine reads of a body itself.
func (in *inspection) value(v prefilter.Var, key, text string) {
	in.entries[v].add(text)
	in.scan.Value(v, key, text)
}

// prefilterParts checks the parts of a form as the engine would read them. Its fields become arguments.
func (in *inspection) prefilterParts() {
	p := &in.parsed
	for i := range p.parts {
		t := &p.parts[i]
		key := strings.ToLower(t.name)
		for _, line := range t.head {
			in.value(prefilter.PartHeader, key, line)
		}
		in.value(prefilter.MultipartName, key, t.name)
		if t.filename == "" {
			p.post = append(p.post, pair{t.name, t.value})
			continue
		}
		in.value(prefilter.MultipartFilename, key, t.filename)
		in.value(prefilter.File, key, t.filename)
		in.value(prefilter.FileName, key, t.name)
	}
}
