package notices

import (
	"context"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/callout"
	"sluice/internal/testkit/receivers"
)

func TestNoticesSurviveWhatReceiversDo(t *testing.T) {
	receivers.Test(t, receivers.User{
		Retry: receiverRetry,
		Open: func(t *testing.T, url string, given *callout.TLS) func(context.Context) error {
			files := (*conf.ReceiverTLS)(given)
			s := New(Options{Now: time.Now})
			s.useTLS(files.OrZero())
			t.Cleanup(s.client.CloseIdleConnections)
			c := &conf.Notices{URL: conf.Secret(url), Secret: "0123456789abcdef"}
			return func(ctx context.Context) error {
				return s.post(ctx, s.client, c, entry{MessageID: "msg_1", Body: []byte(`{}`)})
			}
		},
	})
}
