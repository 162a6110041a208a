-- Raises a number that nodes share, and returns it.
--
-- KEYS  1 the number's own key
-- ARGV  1 the node's number  2 how long it is remembered, ms
local shared = redis.call('HGET', KEYS[1], 'n') or '0'
if tonumber(ARGV[1]) <= tonumber(shared) then return shared end
redis.call('HSET', KEYS[1], 'n', ARGV[1])
redis.call('PEXPIRE', KEYS[1], ARGV[2])
return ARGV[1]
