package conf

import (
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

func (v *validator) waf() {
	w := &v.doc.WAF
	for i, e := range w.Exclude {
		path := indexPath("waf.exclude", i)
		if (e.Rule == 0) == (e.Tag == "") && !v.broken(path+".rule") && !v.broken(path+".tag") {
			v.errorf(path, "write rule: 942100, or tag: attack-sqli", "an exclusion names either a rule or a tag")
		}
		v.routeReference(path+".route", e.Route)
	}
	v.wafRules()
	v.detectorLogins()
	for i, p := range w.IP.Deny {
		if p.IsValid() && slices.Contains(w.IP.Allow, p) {
			at := indexPath("waf.ip.deny", i)
			v.warnf(at, "keep it in one list", "%s is also allowed, which wins", v.quote(at, p.String()))
		}
	}
	for i, b := range w.Bans {
		at := indexPath("waf.bans", i) + ".until"
		if !b.Until.IsZero() && !b.Until.After(time.Now()) {
			v.warnf(at, "remove it", "the ban is over")
		}
	}
	if w.Geo != nil {
		v.countries("waf.geo.deny", w.Geo.Deny)
		v.countries("waf.geo.allow", w.Geo.Allow)
		for i, n := range w.Geo.DenyASN {
			if at := indexPath("waf.geo.deny_asn", i); n < 1 || int64(n) > math.MaxUint32 {
				v.errorf(at, "write it as 64496", "%d is not the number of an autonomous system", n)
			}
		}
	}
}

func (v *validator) countries(path string, codes []string) {
	for at, code := range v.texts(path, codes) {
		if !countryCode.MatchString(code) {
			v.invalid(at, code, "is not an ISO 3166 country code", "write two capital letters, such as KP")
		}
	}
	v.unique(path, codes, same)
}

func (v *validator) detectorLogins() {
	logins := v.doc.WAF.Detector.Logins
	for at, path := range members("waf.detector.logins", logins) {
		if !strings.HasPrefix(path, "/") || strings.ContainsAny(path, "*{?") {
			v.keyErrorf(at, "write the whole path as clients send it, such as /accounts/login",
				"%q is not a plain path", path)
		}
		for i, status := range logins[path] {
			if status < 200 || status > 499 {
				v.errorf(indexPath(at, i), "write a status from 200 to 499", "%d cannot say that a log-in failed", status)
			}
		}
	}
}

var countryCode = regexp.MustCompile(`^[A-Z]{2}$`)

// wafRules checks that the files with the operator's own rules exist. Their content is checked when the rules
// are built.
func (v *validator) wafRules() {
	for at, name := range v.texts("waf.rules", v.doc.WAF.Rules) {
		if _, err := os.Stat(name); err != nil {
			v.errorf(at, "name a file that exists; its path counts from the directory of the file that names it",
				"the rules %s cannot be read", v.quote(at, name))
		}
	}
	v.unique("waf.rules", v.doc.WAF.Rules, same)
}
