package crs

import (
	"net/http"
	"strings"
)

// uploadsBlob reports whether a request uploads a part of a container image, as the OCI Distribution Specification has
// it. A registry stores these bytes under their hash. Some are JSON, with every command that has built the image.
func uploadsBlob(r *Request) bool {
	if len(r.Body) == 0 || !strings.HasPrefix(r.Target, "/v2/") {
		return false
	}
	path, query, _ := strings.Cut(r.Target, "?")
	completes := (r.Method == http.MethodPut || r.Method == http.MethodPost) && strings.Contains(query, "digest=")
	types := r.Header["Content-Type"]
	isBytes := len(types) == 0 || (len(types) == 1 && (types[0] == "" || types[0] == "application/octet-stream"))
	return (completes || r.Method == http.MethodPatch) && isBytes && blobUpload().MatchString(path)
}

const imageNamePattern = `[a-z0-9]+(?:(?:[./]|__?|-+)[a-z0-9]+)*`

var (
	blobUpload = expression(`^/v2/` + imageNamePattern + `/blobs/uploads/(?:[\w=-][\w.=-]*)?$`)
	imageName  = expression(`^` + imageNamePattern + `$`)
)

// isImageName reports whether a value is the name of a repository of container images: library/python3.
func isImageName(s string) bool { return strings.Contains(s, "/") && imageName().MatchString(s) }

// isOfPackage reports whether a member belongs to the package.json that npm publish sends, with its scripts, its paths
// and its README: json.versions.1.0.0.scripts.test.
func isOfPackage(name string) bool {
	return strings.HasPrefix(name, "json.versions.") && packageVersion().MatchString(name)
}

var packageVersion = expression(`^json\.versions\.\d+\.\d+\.\d+[.+-]`)

// contextInPackage returns the context of the value of such a member.
func contextInPackage(name string) int {
	if strings.HasSuffix(name, ".dist.tarball") { // at the registry itself, which often has a private address
		return inReturn
	}
	return inCode
}
