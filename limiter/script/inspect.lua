-- Returns the content of buckets. It changes nothing.
--
-- KEYS  buckets
-- ARGV  1 whether the logs are wanted
-- Returns: a list for each bucket, empty if there is none:
--   held, used, tokens, version, window in microseconds, fixed,
--   number of runs, then age in microseconds and count of each,
--   then of each incarnation: name, granted, used, returned, seq, microseconds since its last take, reclaimed
local t = redis.call('TIME')
local us = tonumber(t[1]) * 1000000 + tonumber(t[2])
local function int(x) return string.format('%.0f', x) end

local function read(bucket)
  local all, head = redis.call('HGETALL', KEYS[bucket]), nil
  for i = 1, #all, 2 do
    if all[i] == '0' then head = cmsgpack.unpack(all[i + 1]) end
  end
  if not head then return {} end
  local unit, window, log = head[1], head[4], head[7]
  local now, span = math.floor(us / unit), math.ceil(window / unit)
  if head[5] == 1 then span = now - math.floor((us - us % window) / unit) end
  local function age(at) return int(math.max(0, now - at) * unit) end

  local result, used = {int(head[6]), '', int(head[3]), int(head[2]), int(window), int(head[5]), ''}, 0
  for i = 1, #log, 2 do
    if log[i] + span > now then
      used = used + log[i + 1]
      if ARGV[1] == '1' then
        result[#result + 1] = age(log[i])
        result[#result + 1] = int(log[i + 1])
      end
    end
  end
  result[2], result[7] = int(used), int((#result - 7) / 2)
  for i = 1, #all, 2 do
    if all[i] ~= '0' then
      local row = cmsgpack.unpack(all[i + 1])
      result[#result + 1] = all[i]
      for k = 1, 4 do result[#result + 1] = int(row[k]) end
      result[#result + 1] = age(row[5])
      result[#result + 1] = int(row[6])
    end
  end
  return result
end

local results = {}
for i = 1, #KEYS do results[i] = read(i) end
return results
