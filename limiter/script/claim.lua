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

-- The former term may still wait for an incarnation that the caller no longer knows of. The new term waits as long.
local function field(name) return redis.call('HGET', KEYS[1], name) end
local early, open = math.max(ms + tonumber(ARGV[2]), tonumber(field('early') or '0')), ms + tonumber(ARGV[3])
for id in string.gmatch(field('expect') or '', '[^,]+') do
  if not string.find(ARGV[4], id, 1, true) and field('d:' .. id) ~= term then
    early = math.max(early, tonumber(field('open')))
  end
end
early = math.min(early, open) -- the clock may have been set back
redis.call('HSET', KEYS[1], 'epoch', ARGV[1], 'early', int(early),
  'open', int(open), 'expect', ARGV[4], 'since', int(ms), 'last', int(ms), 'quorate', '0')
return ARGV[1]
