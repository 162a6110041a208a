-- Checks whether the other scripts would work: it does to a key of its own what they do to theirs. A server
-- that is full or read-only, or whose ACL forbids a command, still serves reads. The register is not
-- changed, because an incarnation that does not follow Redis must not look alive to it.
--
-- KEYS  1 register  2 a key only for this script
-- Returns: the present term, or 0
local reg = redis.call('HMGET', KEYS[1], 'epoch', 'format')
if tonumber(reg[2] or '1') > 1 then return {err = 'FORMAT ' .. reg[2]} end
local t = redis.call('TIME')
redis.call('HSET', KEYS[2], 'at', cmsgpack.pack(t), 'gone', '')
redis.call('HDEL', KEYS[2], 'gone')
redis.call('PEXPIRE', KEYS[2], 60000)
redis.call('HGETALL', KEYS[2])
return redis.call('HGET', KEYS[1], 'epoch') or '0'
