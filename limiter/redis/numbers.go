package redis

import (
	"context"
	"fmt"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"sluice/limiter/script"
)

var highest = goredis.NewScript(script.Highest)

// Highest returns the highest number that any node has passed with this name within ttl. Any goroutine may call it.
func (c *Client) Highest(ctx context.Context, name string, own uint64, ttl time.Duration) (uint64, error) {
	keys := []string{c.tagged(0, "number-"+name)}
	commands := []command{{program: highest, keys: keys, args: []any{own, ttl.Milliseconds()}}}
	if err := run(ctx, connections(c), commands); err != nil {
		return own, fmt.Errorf("redis: %s", c.explain(err))
	}
	text, err := commands[0].reply.Text()
	return max(own, number(text)), err
}
