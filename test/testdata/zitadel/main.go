// Command zitadel runs the example server of github.com/zitadel/oidc, which rotates refresh tokens. It differs from the
// example's own command in its address, and in its access tokens: they are JWTs and last for a short time.
//
//	zitadel PORT REDIRECT_URI LIFETIME
package main

import (
	"context"
	"log"
	"log/slog"
	"net/http"
	"os"
	"time"

	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/op"
)

type shortTokens struct {
	*storage.Storage
	lifetime time.Duration
}

func (s shortTokens) CreateAccessAndRefreshTokens(
	ctx context.Context, r op.TokenRequest, current string,
) (id, refresh string, expires time.Time, err error) {
	id, refresh, _, err = s.Storage.CreateAccessAndRefreshTokens(ctx, r, current)
	return id, refresh, time.Now().Add(s.lifetime), err
}

func (s shortTokens) GetClientByClientID(ctx context.Context, id string) (op.Client, error) {
	c, err := s.Storage.GetClientByClientID(ctx, id)
	return jwtClient{c}, err
}

type jwtClient struct{ op.Client }

func (jwtClient) AccessTokenType() op.AccessTokenType { return op.AccessTokenTypeJWT }

func main() {
	lifetime, err := time.ParseDuration(os.Args[3])
	if err != nil {
		log.Fatal(err)
	}
	issuer := "http://localhost:" + os.Args[1] + "/"
	storage.RegisterClients(storage.WebClient("web", "secret", os.Args[2]))
	tokens := shortTokens{storage.NewStorage(storage.NewUserStore(issuer)), lifetime}
	server := exampleop.SetupServer(issuer, tokens, slog.New(slog.NewTextHandler(os.Stderr, nil)), false)
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Args[1], server))
}
