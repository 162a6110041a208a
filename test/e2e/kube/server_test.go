package kube

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/internal/must"
	"sluice/test/internal/kubetest"
)

// apiServerMock is an API server whose objects are in the namespace app, and are named resource/name.
type apiServerMock struct{ *kubetest.Server }

func startAPIServerMock(t *testing.T) *apiServerMock {
	return &apiServerMock{kubetest.Start(t, "listenersets")}
}

func keyInApp(path string) kubetest.Key {
	resource, name, _ := strings.Cut(path, "/")
	if resource == "gatewayclasses" {
		return kubetest.Key{Resource: resource, Name: name}
	}
	return kubetest.Key{Resource: resource, Namespace: "app", Name: name}
}

// apply stores objects that are written in YAML.
func (m *apiServerMock) apply(format string, args ...any) {
	var objects map[string]kubetest.Object
	must.Do(yaml.Unmarshal(fmt.Appendf(nil, format, args...), &objects))
	for path, o := range objects {
		m.Apply(keyInApp(path), o)
	}
}

// text returns the first object whose resource/name has a prefix, as JSON.
func (m *apiServerMock) text(prefix string) string {
	k := keyInApp(prefix)
	for _, o := range m.List(k.Resource) {
		if strings.HasPrefix(kubetest.Metadata(o)["name"].(string), k.Name) {
			return string(must.JSON(o))
		}
	}
	return ""
}
