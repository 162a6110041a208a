-- An incarnation reports that it is alive, and gets the term and the other incarnations.
--
-- Tokens are granted only while a majority of the voters sends beats. When a majority has lost this server
-- and goes on without it, nodes that still reach it must not get any.
--
-- KEYS  1 register
-- ARGV  1 incarnation  2 beat number  3 term in which the incarnation has presented its rows, or 0
--       4 voters (the first halves of incarnation names, comma separated; empty: no majority is needed;
--         "-": not known)
--       5 how long a beat counts towards a majority, ms  6 the term that the incarnation follows
--       7 whether it votes  8 ms for which a new term must still wait for its rows, or 0
--       9 a beat number that this server must have had, or 0
-- Returns: term, ms until it grants, previous beat number, quorate, then incarnation and age in ms of each
local t = redis.call('TIME')
local ms = math.floor(tonumber(t[1]) * 1000 + tonumber(t[2]) / 1000)
local function int(x) return string.format('%.0f', x) end
local reg, all = {}, redis.call('HGETALL', KEYS[1])
for i = 1, #all, 2 do reg[all[i]] = all[i + 1] end
if tonumber(reg.format or '1') > 1 then return {err = 'FORMAT ' .. reg.format} end
if not reg.epoch then return {'0'} end
local me = ARGV[1]
local before = reg['b:' .. me] or '0'
-- A missing beat shows that the server has old data. That sign must stay, because this reply may get lost.
local number = tonumber(before) < tonumber(ARGV[9]) and before or ARGV[2]
local set = {'n:' .. me, int(ms), 'b:' .. me, number, 'last', int(ms)}
reg['n:' .. me] = int(ms)
if not reg.last or ms - tonumber(reg.last) > 5000 then set[#set + 1] = 'since'; set[#set + 1] = int(ms) end
if ARGV[3] ~= '0' then set[#set + 1] = 'd:' .. me; set[#set + 1] = ARGV[3]; reg['d:' .. me] = ARGV[3] end

-- A new term grants early once all expected incarnations have presented their rows: see claim.lua.
local open, early, waits = tonumber(reg.open), tonumber(reg.early), false
for field, ends in pairs(reg) do
  if string.sub(field, 1, 2) == 'w:' then
    if ms < math.min(open, tonumber(ends)) and reg['d:' .. string.sub(field, 3)] ~= reg.epoch then
      waits = true
    else
      redis.call('HDEL', KEYS[1], field)
    end
  end
end
if ms < open and reg.expect then
  local all = not waits
  for id in string.gmatch(reg.expect, '[^,]+') do
    if reg['d:' .. id] ~= reg.epoch then all = false end
  end
  if all then
    open = math.max(early, ms)
    set[#set + 1] = 'open'; set[#set + 1] = int(open)
    redis.call('HDEL', KEYS[1], 'expect')
  elseif ARGV[6] == reg.epoch and ms + tonumber(ARGV[8]) > open then
    -- An incarnation that is still presenting is not missing, and has not fenced itself.
    open = ms + tonumber(ARGV[8])
    set[#set + 1] = 'open'; set[#set + 1] = int(open)
  end
end

if ARGV[7] == '1' and ARGV[6] == reg.epoch then
  local field = 'v:' .. string.sub(me, 1, 8)
  set[#set + 1] = field; set[#set + 1] = int(ms)
  reg[field] = int(ms)
end

-- A majority counts until the beat of the voter that completes it is too old.
if ARGV[6] == reg.epoch and ARGV[4] ~= '-' then
  local ages, voters = {}, 0
  for id in string.gmatch(ARGV[4], '[^,]+') do
    voters = voters + 1
    ages[voters] = tonumber(reg['v:' .. id] or '0')
  end
  local quorate = ms + tonumber(ARGV[5])
  if voters > 0 then
    table.sort(ages, function(a, b) return a > b end)
    quorate = ages[math.floor(voters / 2) + 1] + tonumber(ARGV[5])
  end
  set[#set + 1] = 'quorate'; set[#set + 1] = int(quorate)
  reg.quorate = int(quorate)
end

local result = {reg.epoch, int(math.max(0, open - ms)), before, tonumber(reg.quorate or '0') > ms and '1' or '0'}
for field, at in pairs(reg) do
  if string.sub(field, 1, 2) == 'n:' then
    local id, age = string.sub(field, 3), ms - tonumber(at)
    if age > 3600000 then
      redis.call('HDEL', KEYS[1], field, 'b:' .. id, 'd:' .. id)
    else
      result[#result + 1] = id; result[#result + 1] = int(age)
    end
  end
end
redis.call('HSET', KEYS[1], (table.unpack or unpack)(set))
return result
