package auth

import (
	"testing"

	"sluice/test/internal/sidebyside"
)

// TestAuthorizersBesideNginx runs nginx with each configuration in testdata/authorizers, and sluice with what is
// imported from it. The authorizer, the service and the client must get the same from both.
func TestAuthorizersBesideNginx(t *testing.T) {
	t.Parallel()
	sidebyside.CompareAuthorizers(t, "nginx", "*.conf", sidebyside.StartNginxWith)
}
