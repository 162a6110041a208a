-- Serves takes: core.Table.Serve for each key, with the server's clock. It uses only what Redis, Valkey and
-- Dragonfly have in common: HGETALL, HSET, HDEL, HMGET, PEXPIRE, TIME and cmsgpack, and nothing that depends
-- on the version of Lua.
--
-- KEYS  1 register of the cluster (term, when it grants, who is alive), then the bucket of each take
-- ARGV  for each take:
--       1 term  2 incarnation  3 seq  4 granted  5 used  6 returned  7 want (-1: report only)
--       8 complete  9 version  10 tokens  11 window in microseconds  12 tick in microseconds
--       13 fixed  14 lenient  15 most runs  16 largest share (0: any)
--       17 spent  18 number of uses, then age and count of each
-- Returns: for each take, "verdict granted pool wait reset version tokens holders held written-off"
--
-- Fields of a bucket: "0" is {tick, version, tokens, window, fixed, held, log, open rows, oldest folded row};
-- an incarnation's is {granted, used, returned, seq, seen, reclaimed, reply without totals, written off}.
--
-- A row without tokens and without a reply is folded (core/fold.go). A bucket that has such rows lists the names of the
-- others, and when the oldest folded one was seen, in ms. A take then reads only the listed rows and its own. A stored
-- bucket without the list is read whole.
local unpack = table.unpack or unpack
local function int(x) return string.format('%.0f', x) end

local reg = redis.call('HMGET', KEYS[1], 'epoch', 'open', 'since', 'quorate', 'format')
if tonumber(reg[5] or '1') > 1 then return {err = 'FORMAT ' .. reg[5]} end

local t = redis.call('TIME')
local us = tonumber(t[1]) * 1000000 + tonumber(t[2])
local ms = math.floor(us / 1000)

local recorded = '0000000000000001' -- core.Recorded
local foldAbove, mostListed = 16, 4096
local restartGap = 268435456 -- core.RestartGap
local maySweep = true -- only one bucket of a call is searched for stale rows among its folded ones

local function holds(r) return r[1] - r[2] - r[3] end

local function usedBefore(log, at) -- core.Log.usedBefore
  local n = 0
  for i = 1, #log, 2 do
    if log[i] >= at then break end
    n = n + log[i + 1]
  end
  return n
end

local function removeFrom(log, used, at, n) -- core.Log.removeFrom; returns the new log and its sum
  local skip, kept = math.max(0, math.min(usedBefore(log, at), used - n)), {}
  for i = 1, #log, 2 do
    local skipped = math.min(skip, log[i + 1])
    local removed = math.min(n, log[i + 1] - skipped)
    skip, n, used = skip - skipped, n - removed, used - removed
    if removed < log[i + 1] then kept[#kept + 1] = log[i]; kept[#kept + 1] = log[i + 1] - removed end
  end
  return kept, used
end

local function replaces(s, old) -- core.standIn.replaces
  if s.spent ~= old.spent then return s.spent > old.spent end
  if s.spent == 0 then return s.uses > old.uses end
  if s.seq ~= old.seq then return s.seq > old.seq end
  return s.uses < old.uses
end

-- Returns the head of a bucket, its open rows and that of an incarnation, and when the oldest folded row was seen.
local function read(bucket, me, window)
  local rows, head = {}, redis.call('HGET', KEYS[bucket], '0')
  if not head then return nil, rows end
  head = cmsgpack.unpack(head)
  local names, oldest, staleMS = head[8], head[9], math.max(head[4], window) / 1000 + 61000
  if names and maySweep and ms - oldest > staleMS * 9 / 8 then names, maySweep = nil, false end
  if names then
    names[#names + 1] = me
    for i, r in ipairs(redis.call('HMGET', KEYS[bucket], unpack(names))) do
      if r then rows[names[i]] = cmsgpack.unpack(r) end
    end
    return head, rows, oldest
  end
  head[8], oldest = nil, nil
  local all = redis.call('HGETALL', KEYS[bucket])
  for i = 1, #all, 2 do
    local id = all[i]
    if id ~= '0' then
      local r = cmsgpack.unpack(all[i + 1])
      local seen = math.floor(r[5] * head[1] / 1000)
      if id == me or id == recorded or r[7] ~= '' or holds(r) ~= 0 or r[8] then rows[id] = r
      elseif ms - seen > staleMS then redis.call('HDEL', KEYS[bucket], id)
      else oldest = math.min(oldest or seen, seen) end
    end
  end
  return head, rows, oldest
end

local function serve(bucket, term, me, arg)
  if reg[1] ~= term then return 'epoch ' .. (reg[1] or '0') end
  local unit, most = arg[12], arg[15]
  local now = math.floor(us / unit)

  -- Read the bucket.
  local version, tokens, window, fixed, held, log = arg[9], arg[10], arg[11], arg[13], 0, {}
  local old, rows, oldest = read(bucket, me, window)
  if old then
    held, log = old[6], old[7]
    -- See lease.Limit.yieldsTo.
    if version < old[2] and ms - old[2] < 31 * 86400000 then version, tokens, window, fixed = old[2], old[3], old[4], old[5] end
    if old[1] ~= unit then -- a window of another length may have another tick
      local kept = {}
      for i = 1, #log, 2 do
        local at = math.ceil(log[i] * old[1] / unit) -- no later, because takes with both ticks may alternate
        if #kept > 0 and kept[#kept - 1] >= at then kept[#kept] = kept[#kept] + log[i + 1]
        else kept[#kept + 1] = at; kept[#kept + 1] = log[i + 1] end
      end
      log = kept
      for _, r in pairs(rows) do r[5] = math.floor(r[5] * old[1] / unit) end
    end
  end
  local span, ends = math.ceil(window / unit), 0
  if fixed == 1 then
    local start = math.floor((us - us % window) / unit)
    span, ends = now - start, math.ceil((us - us % window + window) / unit) - now
  end
  local recent = math.floor(60000000 / unit)

  -- Expire.
  local used = 0
  for i = 2, #log, 2 do used = used + log[i] end
  local function expire() -- core.Log.Expire
    local first = 1
    while first <= #log and log[first] + span <= now do used, first = used - log[first + 1], first + 2 end
    if first > 1 then log = {unpack(log, first)} end
  end
  expire()

  local function put(at, n) -- core.Log.Put
    if n <= 0 then return end
    used = used + n
    local i = #log - 1
    while i >= 1 and log[i] >= at do i = i - 2 end
    if log[i + 2] == at then log[i + 3] = log[i + 3] + n; return end
    table.insert(log, i + 2, n)
    table.insert(log, i + 2, at)
    if #log <= 2 * most then return end
    local best, least
    for k = 1, #log - 3, 2 do
      local w = log[k + 1] * (log[k + 2] - log[k])
      if not least or w < least then best, least = k, w end
    end
    log[best + 3] = log[best + 3] + log[best + 1]
    table.remove(log, best)
    table.remove(log, best)
  end

  local function wait(at) -- core.Limit.Wait
    if ends > 0 then return ends end
    return at + span - now
  end

  local function active(r) return r[6] == 0 and not r[8] and now - r[5] < recent end

  local changed = {}
  local function fold(reported) -- core.Table.fold; returns the names of the open rows
    local count, actives, names = 0, 0, {}
    for _, r in pairs(rows) do
      count = count + 1
      if active(r) then actives = actives + 1 end
    end
    if count <= foldAbove and not oldest then return nil end
    for id, r in pairs(rows) do
      local idle = r[7] == '' or not active(r) or r == reported and actives > foldAbove
      if idle and holds(r) == 0 and not r[8] and id ~= recorded then
        local seen = math.floor(r[5] * unit / 1000)
        oldest = math.min(oldest or seen, seen)
        if r[7] ~= '' then
          r[7], changed[id] = '', nil
          redis.call('HSET', KEYS[bucket], id, cmsgpack.pack(r))
        end
      else names[#names + 1] = id end
    end
    return names
  end

  local function save(mine, reported)
    changed[me] = mine or changed[me]
    local head, names = {unit, version, tokens, window, fixed, held, log}, fold(reported)
    if oldest and #names <= mostListed then head[8], head[9] = names, oldest end
    local args = {'0', cmsgpack.pack(head)}
    for id, r in pairs(changed) do args[#args + 1] = id; args[#args + 1] = cmsgpack.pack(r) end
    redis.call('HSET', KEYS[bucket], unpack(args))
    -- An incarnation that holds tokens reports at least once in a window and half an hour.
    redis.call('PEXPIRE', KEYS[bucket], int(math.ceil(2 * window / 1000) + 3700000))
  end

  local function reclaim(id, r) -- core.Table.reclaim
    held = held - holds(r)
    r[3], r[6], r[8] = r[3] + holds(r), 1, nil
    changed[id] = r
  end

  local function standIn() -- core.Table.standIn
    local r = rows[recorded]
    if not r or now - r[5] > span + ends + recent then return {uses = 0, spent = 0, seq = 0, at = 0} end
    local expired = r[5] + 1 + span <= now
    return {uses = expired and 0 or r[2], spent = r[3], seq = r[4], at = r[5] + 1}
  end

  local function replaceStandIn(was, s) -- core.Table.replaceStandIn
    log, used = removeFrom(log, used, was.at, was.uses)
    rows[recorded] = {s.uses + s.spent, s.uses, s.spent, s.seq, s.at - 1, 0, ''}
    changed[recorded] = rows[recorded]
    put(s.at, s.uses)
  end

  local function shrinkStandIn() -- core.Table.shrinkStandIn
    -- A row with a reply was stored by 0.7.0 or earlier, and lacks the stamp of its uses.
    if not rows[recorded] or rows[recorded][7] ~= '' then return end
    local was, s = standIn(), standIn()
    local second = math.floor(1000000 / unit)
    s.uses = math.max(0, was.spent - usedBefore(log, was.at - second))
    if was.spent > 0 and s.uses < was.uses then replaceStandIn(was, s) end
  end

  local function writtenOff()
    local n = 0
    for _, r in pairs(rows) do
      if r[8] then n = n + holds(r) end
    end
    return n
  end

  local function totals() return ' ' .. int(held - writtenOff()) .. ' ' .. int(writtenOff()) end

  for id, r in pairs(rows) do -- core.Table.endWriteOffs
    if r[8] and r[5] + 1 + span <= now then reclaim(id, r) end
  end
  if next(changed) or oldest and not old[8] then save() end

  local uses = 0
  for i = 1, arg[18] do uses = uses + arg[18 + 2 * i] end
  if me == recorded then -- core.Table.mergeStandIn
    local was, copy = standIn(), {uses = uses, spent = arg[6], seq = arg[3], at = now + 1 - (arg[19] or 0)}
    if replaces(copy, was) then
      replaceStandIn(was, copy)
      shrinkStandIn()
      save()
    end
    return 'old'
  end

  -- Find the row of the incarnation.
  local row = rows[me]
  if row and row[1] - row[2] - row[3] == 0 and now - row[5] > span + ends + recent then
    row, rows[me], changed[me] = nil, nil, nil
  elseif row and arg[3] >= row[4] + restartGap then -- core.Table.currentRow
    held = held - holds(row)
    row, rows[me], changed[me] = nil, nil, nil
    redis.call('HDEL', KEYS[bucket], me)
    save()
  elseif row and row[4] >= arg[3] + restartGap then return 'old' end
  local late = row and arg[3] <= row[4]
  if not row then
    if arg[8] == 0 and arg[5] > uses then return 'unknown' end
    row = {0, 0, 0, 0, 0, 0, ''}
    rows[me] = row
  elseif row[6] == 1 then return 'reclaimed'
  elseif late and arg[8] == 1 and (arg[4] > row[1] or arg[5] > row[2] or arg[6] > row[3]) then
    -- Several nodes report for an incarnation that has ended, and each may know something else.
  elseif arg[3] == row[4] and row[7] ~= '' then return row[7] .. totals()
  elseif late then return 'old' end

  -- Merge.
  local g, s, r = math.max(row[1], arg[4]), math.max(row[2], arg[5]), math.max(row[3], arg[6])
  g = math.max(g, s + r)
  held = held + g - row[1]
  local fresh = s - row[2]
  held = held - fresh
  local past = uses - fresh
  for i = 1, arg[18] do
    local n = arg[18 + 2 * i]
    put(now + 1 - arg[17 + 2 * i], n - math.min(n, math.max(0, past)))
    past = past - n
    fresh = fresh - n
  end
  if arg[8] == 0 then put(now + 1, fresh) end
  held = held - (r - row[3])
  row[1], row[2], row[3] = g, s, r
  shrinkStandIn()
  if late then
    save(row, row)
    return 'old'
  end
  expire() -- the incarnation may have a longer window
  row[4], row[5], row[8] = arg[3], now, nil

  local want, verdict = arg[7], 'served'
  local open = tonumber(reg[2] or '0')
  -- Tokens are granted only while a majority reaches this server: see beat.lua. An incarnation that does not
  -- know of all its grants gets none, either: see core.Closed.
  local closed = ms < open or ms >= tonumber(reg[4] or '0')
  if closed or arg[4] < row[1] then want, verdict = -1, 'closed' end

  local forgotten = arg[17] - used - held -- core.Table.countSpent
  if want >= 0 and forgotten > 0 then
    local was = standIn()
    local spent = math.max(was.spent, arg[17])
    replaceStandIn(was, {uses = was.uses + forgotten, spent = spent, seq = was.seq + 1, at = now + 1})
  end

  local function dead(id, r) -- lease.owner.dead
    local signs = redis.call('HMGET', KEYS[1], 'n:' .. id, 'v:' .. string.sub(id, 1, 8))
    local beat, vote = tonumber(signs[1] or '0'), tonumber(signs[2] or '0')
    if ms - math.max(beat, tonumber(reg[3] or ms)) > 25000 then return true end
    return arg[14] == 1 and vote - math.max(beat, r[5] * unit / 1000) >= 2000 -- its node has a newer incarnation
  end

  -- Reclaim or write off the tokens of dead incarnations, once their last uses have arrived.
  if want > tokens - used - held and not closed then
    for id, r in pairs(rows) do
      if id ~= me and r[6] == 0 and not r[8] and holds(r) > 0 and dead(id, r) then
        if arg[14] == 1 then reclaim(id, r) else r[5], r[8], changed[id] = now, 1, r end
      end
    end
  end

  -- Grant.
  local granted = 0
  local pool = tokens - used - held
  if want >= 0 then
    local sharers = 0
    for _, r in pairs(rows) do
      if active(r) then sharers = sharers + 1 end
    end
    granted = want
    if pool > 2 * sharers then granted = math.max(granted, math.floor(pool / (2 * sharers))) end
    if arg[16] > 0 then granted = math.min(granted, math.max(want, arg[16])) end
    granted = math.max(0, math.min(granted, pool))
  end
  held = held + granted
  row[1] = row[1] + granted
  pool = pool - granted

  local holders, left = '', 0
  if granted < want or want == 0 and granted == 0 then
    local list = {}
    for id, r in pairs(rows) do
      if id ~= me and r[6] == 0 and not r[8] and holds(r) ~= 0 then list[#list + 1] = id end
    end
    table.sort(list, function(a, b)
      if holds(rows[a]) ~= holds(rows[b]) then return holds(rows[a]) > holds(rows[b]) end
      return a < b
    end)
    while #list > 8 do table.remove(list) end
    table.sort(list)
    holders = table.concat(list, ',')
  end
  if granted < want then
    local lack = want - granted - pool
    for i = 1, #log, 2 do
      lack = lack - log[i + 1]
      if lack <= 0 then left = wait(log[i]); break end
    end
    if lack > 0 and lack <= writtenOff() then -- core.Table.writeOffsEnd
      for _, r in pairs(rows) do
        if r[8] then left = math.max(left, wait(r[5] + 1)) end
      end
    end
  end
  if verdict == 'closed' and arg[4] == row[1] then
    left = math.ceil(math.max(open - ms, 100) * 1000 / unit)
  end
  local reset = 0
  if #log > 0 then reset = wait(log[1]) end
  row[7] = table.concat({verdict, int(row[1]), int(math.max(0, pool)), int(left), int(reset), int(version), int(tokens), holders}, ' ')
  for id, r in pairs(rows) do -- drop rows without tokens that have been silent for long
    if id ~= me and r[1] - r[2] - r[3] == 0 and now - r[5] > span + ends + recent then
      redis.call('HDEL', KEYS[bucket], id)
      rows[id], changed[id] = nil, nil
    end
  end
  local reply = row[7]
  save(row, arg[7] == -1 and row)
  return reply .. totals()
end

local results, before = {}, 0
for k = 2, #KEYS do
  local arg, count = {}, 18 + 2 * tonumber(ARGV[before + 18])
  for i = 3, count do arg[i] = tonumber(ARGV[before + i]) end
  results[k - 1] = serve(k, ARGV[before + 1], ARGV[before + 2], arg)
  before = before + count
end
return results
