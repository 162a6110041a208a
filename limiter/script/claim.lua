-- Begins a new term, unless another node was faster. Nothing is granted in it before every incarnation that
-- may hold tokens has presented its rows, or has stopped spending.
--
-- KEYS  1 register, whose field 'epoch' has the term
-- ARGV  1 the new term  2 hold-down, ms
--       3 ms after which incarnations that have not presented their rows have fenced themselves
--       4 incarnations that are expected to present their rows, comma separated
-- Returns: the present term
local t = redis.call('TIME')
local ms = math.floor(tonumber(t[1]) * 1000 + tonumber(t[2]) / 1000)
local function int(x) return string.format('%.0f', x) end
local format = redis.call('HGET', KEYS[1], 'format') or '1'
if tonumber(format) > 1 then return {err = 'FORMAT ' .. format} end
local term = redis.call('HGET', KEYS[1], 'epoch')
if term and tonumber(term) >= tonumber(ARGV[1]) then return term end

-- The former term may still wait for an incarnation that the caller does not know of. The new term then waits for it as
-- long, until the moment in its field 'w:'.
local open = tonumber(redis.call('HGET', KEYS[1], 'open') or '0')
for id in string.gmatch(ms < open and redis.call('HGET', KEYS[1], 'expect') or '', '[^,]+') do
  if not string.find(ARGV[4], id, 1, true) and redis.call('HGET', KEYS[1], 'd:' .. id) ~= term then
    redis.call('HSET', KEYS[1], 'w:' .. id, int(open))
  end
end
redis.call('HSET', KEYS[1], 'epoch', ARGV[1], 'early', int(ms + tonumber(ARGV[2])),
  'open', int(ms + tonumber(ARGV[3])), 'expect', ARGV[4], 'since', int(ms), 'last', int(ms), 'quorate', '0')
return ARGV[1]
