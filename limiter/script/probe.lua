-- Checks whether the other scripts would work: it does to a key of its own what they do to theirs. A server
-- that is full or read-only, or whose ACL forbids a command, still serves reads. It leaves no sign of life,
-- because an incarnation that does not follow Redis must not look alive to it.
--
-- It also tells the identity of the data. That changes when a node comes by an address that is new to the
-- register, so a copy of a server does not pass for the original. It also changes when nodes first come
-- both with and without the setting cluster, which have other keys for a quota.
--
-- KEYS  1 register  2 a key only for this script
-- ARGV  1 a hash of the server's address, as the node has it  2 a random identity
--       3 whether the node has the setting cluster  4 another random identity, for a register that was written with
--         the other layout. So it differs from the new registers of this one, which all get the same.
-- Returns: the present term or 0, and the identity
local address = 'at:' .. ARGV[1]
local layout, other = 'cluster:' .. ARGV[3], 'cluster:' .. (ARGV[3] == '1' and '0' or '1')
local reg = redis.call('HMGET', KEYS[1], 'epoch', 'format', 'id', address, layout, other)
if tonumber(reg[2] or '1') > 1 then return {err = 'FORMAT ' .. reg[2]} end
local t = redis.call('TIME')
redis.call('HSET', KEYS[2], 'at', cmsgpack.pack(t), 'gone', '')
redis.call('HDEL', KEYS[2], 'gone')
redis.call('PEXPIRE', KEYS[2], 60000)
redis.call('HGETALL', KEYS[2])
if not reg[5] then redis.call('HSET', KEYS[1], layout, '1') end
if not reg[3] or not reg[4] or (reg[6] and not reg[5]) then
  reg[3] = (reg[3] and not reg[5]) and ARGV[4] or ARGV[2]
  redis.call('HSET', KEYS[1], 'id', reg[3], address, '1')
end
return {reg[1] or '0', reg[3]}
