package bans

import "testing"

func TestTargetsThatWouldHitNobody(t *testing.T) {
	for text, misread := range map[string]bool{
		"path=/users/:id": true, "path=/users/{id}/*": true, "path=/users/<int:id>": true, "path=/users/[0-9]+": true,
		"agent=^curl": true, "agent=.*sqlmap.*": true, "agent=(nikto|sqlmap)": true, "tenant=acme\u200b": true,
		"path=/.*": false, "path=*.php": false, "path=/v1/a:export": false, "path=*${jndi:*": false, "path=/<script>": false,
		"agent=curl/8.*": false, "agent=mozilla/5.0 (x11; linux)*": false, "subject=auth0|1": false,
	} {
		target, err := ParseTarget(text)
		if err != nil {
			t.Fatal(err)
		}
		if err := target.Misread(); (err != nil) != misread {
			t.Errorf("%s: %v", text, err)
		}
	}
}
