package crs

import (
	"html"
	"strings"
	"testing"
)

// postXML returns a request with a document in which a value takes the place of each §.
func postXML(document, value string) *Request {
	return post("/orders", typeXML, strings.ReplaceAll(document, "§", html.EscapeString(value)))
}

func TestAttacksInXMLAttributesAreRejected(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	for _, attack := range []string{
		"1' OR '1'='1", "' OR 1=1--", "1 OR 1=1", "admin'--", "1 UNION SELECT name, password FROM users",
		"1'; DROP TABLE users--", "1 AND SLEEP(5)", "<script>go()</script>", "<img src=x onerror=go(1+1)>",
		"javascript:alert(1)", "; cat /etc/passwd", "$(whoami)", "../../../etc/passwd", "{{ ''.__class__ }}",
		"http://169.254.169.254/latest/", "' OR 1 IN (1)--x",
	} {
		for document, rejected := range map[string]bool{
			`<a id="§"/>`:                                            true,
			`<a id="§"><password>§</password></a>`:                   true,
			`<a password="§" id="§">` + sentence + `</a>`:            true,
			`<?xml version="1.0" encoding="iso-8859-1"?><a id="§"/>`: true,
			`<a name="password" value="§"/>`:                         true, // a sender can add that name to any element
			`<password id="§"/>`:                                     true,
			`<Password value="§"/>`:                                  false,
			`<a id="7" password="§"/>`:                               false,
		} {
			judge(t, postXML(document, attack), rejected)
		}
		set := Settings{Threshold: 5, Limits: DefaultLimits}
		forText, _ := e.ExceptionsFor(postXML(`<a>§</a>`, attack), set, nil)
		set.Exceptions = e.Except(forText)
		if v := e.Inspect(postXML(`<a id="§">§</a>`, attack), &set); v.Refused {
			t.Errorf("%q is rejected by %v despite the exclusions %v", attack, ids(v), forText)
		}
	}
}

func TestAPasswordInAnAttributeIsOnlyCheckedForLog4j(t *testing.T) {
	for _, document := range []string{`<a password="§"/>`, `<password value="§"/>`} {
		judge(t, postXML(document, "java.lang.Runtime"), false)
		judge(t, postXML(document, "${jndi:ldap://x.example/a}"), true)
	}
	judge(t, postXML(`<a password="§" id="§"/>`, "java.lang.Runtime"), true)
	judge(t, post("/login", typeXML, `<user value="java.lang.Runtime"/>`), true)
	judge(t, post("/login", typeXML, `<entry key="java.lang.Runtime"/>`), true)
	judge(t, post("/login", typeXML, `<password value="java.lang.Runtime"/>`), false)
}

func TestOrdinaryXMLAttributesPass(t *testing.T) {
	for _, value := range []string{
		"http://schemas.xmlsoap.org/soap/envelope/", "testSleep(int)", "DAV:",
		"http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd",
		"http://s3.amazonaws.com/doc/2006-03-01/", "urn:oasis:names:tc:SAML:2.0:status:Success",
		"http://localhost:8080/saml/acs", "http://www.w3.org/2001/10/xml-exc-c14n#",
		"https://example.com/feed?page=2&id=7", "fill:url('#a');font-family:'Open Sans'", "M0 0h24v24z",
		"javascript:void(0)", "@type='a' or @type='b'", "${project.basedir}/../lib", "../../../img/a.png",
		"expected:<1> but was:<2>", "test_select[a-1]", "'$(Configuration)|$(Platform)' == 'Debug|x64'",
	} {
		judge(t, postXML(`<a b="§"/>`, value), false)
	}
	judge(t, postXML(`<a xsi:schemaLocation="§"/>`, "urn:orders ../../../xsd/orders.xsd"), false)
}

func TestExclusionsOfXMLInRuleFilesCoverAttributes(t *testing.T) {
	e, err := withRules(t, `SecRuleUpdateTargetById 941110 "!XML:/*"
SecRule REQUEST_URI "@streq /orders" "id:1,phase:1,pass,nolog,ctl:ruleRemoveTargetByTag=attack-sqli;XML:/*"`)
	if err != nil {
		t.Fatal(err)
	}
	for value, rejected := range map[string]bool{"<script>": false, "' OR 1=1--": false, "$(whoami)": true} {
		if _, v := same(t, e, value, postXML(`<a id="§"/>`, value)); v.Refused != rejected {
			t.Errorf("%q: rejected %v by %v", value, v.Refused, ids(v))
		}
	}
}
