-- Returns the content of buckets. It changes nothing.
--
-- KEYS  buckets
-- ARGV  1 what is wanted beyond the sums: 0 nothing, 1 the rows, 2 the rows and the log
-- Returns: a list for each bucket, empty if there is none:
--   held, used, tokens, version, window in microseconds, fixed, number of runs, tick in microseconds, the present tick,
--   then age in microseconds and count of each run, then name and stored value of each row (see take.lua)
-- A bucket may have thousands of rows, and the server does nothing else meanwhile. So the node unpacks them, and the
-- result is 'later' for each bucket that follows the first mostRows rows.
local mostRows, rowsRead = 2048, 0
local t = redis.call('TIME')
local us = tonumber(t[1]) * 1000000 + tonumber(t[2])
local function int(x) return string.format('%.0f', x) end

local function read(bucket)
  if rowsRead >= mostRows then return 'later' end
  local head = redis.call('HGET', KEYS[bucket], '0')
  if not head then return {} end
  head = cmsgpack.unpack(head)
  local unit, window, log = head[1], head[4], head[7]
  local now, span = math.floor(us / unit), math.ceil(window / unit)
  if head[5] == 1 then span = now - math.floor((us - us % window) / unit) end

  local result, used = {int(head[6]), '', int(head[3]), int(head[2]), int(window), int(head[5]), '', int(unit), int(now)}, 0
  for i = 1, #log, 2 do
    if log[i] + span > now then
      used = used + log[i + 1]
      if ARGV[1] == '2' then
        result[#result + 1] = int(math.max(0, now - log[i]) * unit)
        result[#result + 1] = int(log[i + 1])
      end
    end
  end
  result[2], result[7] = int(used), int((#result - 9) / 2)
  if ARGV[1] == '0' then return result end
  local all, last = redis.call('HGETALL', KEYS[bucket]), #result
  for i = 1, #all do result[last + i] = all[i] end
  rowsRead = rowsRead + #all / 2
  return result
end

local results = {}
for i = 1, #KEYS do results[i] = read(i) end
return results
