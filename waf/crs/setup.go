package crs

import (
	"fmt"
	"strconv"
	"strings"
)

// Additions for APIs to the Core Rule Set's defaults, which were made for web sites: methods, content types, and
// Expect, which curl sends with larger bodies.
const (
	methods    = "GET HEAD POST OPTIONS PUT PATCH DELETE"
	mediaTypes = "|application/x-www-form-urlencoded| |multipart/form-data| |text/xml| |application/xml| |application/soap+xml| " +
		"|application/json| |application/problem+json| |application/merge-patch+json| |application/json-patch+json| |application/vnd.api+json| " +
		"|application/ld+json| |application/graphql| |application/graphql-response+json| |application/cloudevents+json| |application/x-ndjson| " +
		"|application/problem+xml| |application/octet-stream| |application/protobuf| |application/x-protobuf| |application/grpc| |application/grpc+proto| " +
		"|application/grpc-web| |application/grpc-web+proto| |application/grpc-web-text| |application/grpc+json| |application/grpc-web+json| " +
		"|application/connect+proto| |application/connect+json| |application/proto| |application/msgpack| |application/cbor| |application/pdf| " +
		"|application/gzip| |application/zip| |text/plain| |text/csv| |image/png| |image/jpeg| |image/webp| |image/gif|"
	webHeaders = "/content-encoding/ /proxy/ /lock-token/ /content-range/ /if/ /x-http-method-override/ /x-http-method/ /x-method-override/ /x-middleware-subrequest/"
	apiHeaders = "/content-encoding/ /proxy/ /x-middleware-subrequest/"
	// charsets are those that contain ASCII unchanged, under the names that clients use.
	charsets = "|utf-8| |utf8| |us-ascii| |ascii| |iso-8859-1| |iso8859-1| |latin1| |iso-8859-2| |iso-8859-5| |iso-8859-7| |iso-8859-9| |iso-8859-15| " +
		"|windows-1250| |windows-1251| |windows-1252| |windows-1253| |windows-1254| |windows-1256| |koi8-r| |euc-jp| |euc-kr| |gb2312|"
)

// extensions returns the file extensions that the Core Rule Set refuses in a path, without .com: paths of APIs may
// end in domains and email addresses.
func extensions() string {
	text, err := rootFS{}.ReadFile(initializationFile)
	_, list, found := strings.Cut(string(text), "tx.restricted_extensions=")
	list, _, closed := strings.Cut(list, "'")
	if err != nil || !found || !closed {
		panic("BUG: the rule set has no list of restricted extensions")
	}
	return strings.Replace(list, " .com/", "", 1)
}

// Thresholds are set for each request and response, because they differ between routes.
const thresholdVariable, responseThreshold = "inbound_anomaly_score_threshold", "outbound_anomaly_score_threshold"

// requestSettings are the engine's. Its limits cut off, so they are far above ours, which refuse.
const requestSettings = `SecRuleEngine On
SecRequestBodyAccess On
SecRequestBodyLimit 1073741824
SecRequestBodyInMemoryLimit 1073741824
SecRequestBodyLimitAction Reject
SecRequestBodyJsonDepthLimit 1024
SecArgumentsLimit 1000000
SecAuditEngine Off
`

// setup returns the directives that come before all rules.
func (p Profile) setup() string {
	level := `SecAction "id:900990,phase:1,pass,t:none,nolog,setvar:tx.crs_setup_version=4253,` +
		"setvar:tx.blocking_paranoia_level=" + strconv.Itoa(p.Paranoia)
	if p.Responses {
		// The engine gets the body as a variable, so that it does not copy it.
		return "SecRuleEngine On\nSecResponseBodyAccess Off\nSecAuditEngine Off\n" +
			"SecDefaultAction \"phase:3,log,auditlog,pass\"\nSecDefaultAction \"phase:4,log,auditlog,pass\"\n" +
			level + "\"\n"
	}
	headers := apiHeaders
	more := ",setvar:'tx.allowed_request_content_type_charset=" + charsets + "'"
	if p.Web {
		headers, more = webHeaders, ""
	}
	return requestSettings + level + fmt.Sprintf(`,setvar:'tx.allowed_methods=%s',`+
		`setvar:'tx.allowed_request_content_type=%s',setvar:'tx.restricted_headers_basic=%s',`+
		`setvar:'tx.restricted_extensions=%s'%s"`+"\n", methods, mediaTypes, headers, extensions(), more)
}
