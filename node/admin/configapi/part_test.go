package configapi

import "testing"

func TestAPartOfTheConfigurationHasNoDefaults(t *testing.T) {
	const effective = `
routes:
  - name: /api/* # default
    path: /api/*
    limit:
      requests: 5
      per: 1h # default
    retry:
      attempts: 2 # default
  - {name: other, path: /other}
`
	got, err := configPart([]byte(effective), "routes//api/*")
	if want := "routes:\n  - path: /api/*\n    limit:\n      requests: 5\n"; err != nil || string(got) != want {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
	for _, part := range []string{"routes/gone", "admin/oidc", "routes"} {
		if _, err := configPart([]byte(effective), part); err == nil {
			t.Errorf("%s is found", part)
		}
	}
}
