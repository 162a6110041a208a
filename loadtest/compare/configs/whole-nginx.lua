-- The access phase of whole-nginx.conf. This file takes the settings, and returns the handler.
local settings = ...

local base64 = require("ngx.base64")
local cjson = require("cjson.safe")
local digest = require("openssl.digest")
local lrucache = require("resty.lrucache")
local pkey = require("openssl.pkey")
local redis = require("nginx.redis")

local WINDOW_SECONDS = 3600

-- One round trip counts the request, and returns the count and the seconds until the window ends.
local COUNT_SCRIPT = string.format([[
  local used = redis.call("INCR", KEYS[1])
  if used > 1 then
    return {used, redis.call("TTL", KEYS[1])}
  end
  redis.call("EXPIRE", KEYS[1], %d)
  return {1, %d}
]], WINDOW_SECONDS, WINDOW_SECONDS)
local count_sha -- nil until Redis has the script

local key_file = assert(io.open(settings.key_file))
local public_key = pkey.new(key_file:read("*a"))
key_file:close()

-- The callers of verified tokens, by the Authorization header. sluice caches as many.
local callers = assert(lrucache.new(100000))

local function decode_object(segment)
  local value = cjson.decode(base64.decode_base64url(segment) or "")
  return type(value) == "table" and value or {}
end

local function has_audience(aud)
  if type(aud) ~= "table" then
    return aud == settings.audience
  end
  for _, one in ipairs(aud) do
    if one == settings.audience then
      return true
    end
  end
  return false
end

-- Returns the claims of a bearer token that the issuer has signed, or nil.
local function signed_claims(authorization)
  local header, payload, signature = authorization:match("^Bearer ([^.]+)%.([^.]+)%.([^.]+)$")
  if not header or decode_object(header).alg ~= "RS256" then
    return nil
  end
  local hash = digest.new("sha256")
  hash:update(header, ".", payload)
  if not public_key:verify(base64.decode_base64url(signature) or "", hash) then
    return nil
  end
  return decode_object(payload)
end

-- Returns the caller of a token, or nil. Everything that stays the same between its requests is prepared here.
local function verify(authorization)
  local claims = signed_claims(authorization)
  if not claims or claims.iss ~= settings.issuer or not has_audience(claims.aud) then
    return nil
  end
  local quota = settings.quotas[claims.tier]
  if not quota or type(claims.org_id) ~= "string" or type(claims.exp) ~= "number" then
    return nil
  end
  return {
    tenant = claims.org_id,
    tier = claims.tier,
    subject = claims.sub,
    expires = claims.exp,
    quota = quota,
    counter = "quota:" .. claims.org_id,
    policy = string.format('"tenant";q=%d;w=%d', quota, WINDOW_SECONDS),
  }
end

local function authenticate(authorization)
  local caller = callers:get(authorization)
  if not caller then
    caller = verify(authorization)
    if not caller then
      return nil
    end
    callers:set(authorization, caller)
  end
  return caller.expires > ngx.time() and caller or nil
end

-- Returns the reply of COUNT_SCRIPT, or nil if Redis fails.
local function count(counter)
  local client = redis:new()
  if not client:connect(settings.redis_host, settings.redis_port) then
    return nil
  end
  count_sha = count_sha or client:script("load", COUNT_SCRIPT)
  local reply = count_sha and client:evalsha(count_sha, 1, counter)
  if not reply then
    count_sha = nil -- Redis may have restarted.
    return nil
  end
  client:set_keepalive(0, 64)
  return reply
end

return function()
  local var = ngx.var
  local caller = authenticate(var.http_authorization or "")
  if not caller then
    return ngx.exit(ngx.HTTP_UNAUTHORIZED)
  end
  var.tenant = caller.tenant
  var.tier = caller.tier
  var.subject = caller.subject

  local reply = count(caller.counter)
  if not reply then
    return ngx.exit(ngx.HTTP_SERVICE_UNAVAILABLE)
  end
  local used, seconds = reply[1], reply[2]
  local remaining = math.max(0, caller.quota - used)
  local header = ngx.header
  header["X-RateLimit-Limit"] = caller.quota
  header["X-RateLimit-Remaining"] = remaining
  header["X-RateLimit-Reset"] = ngx.time() + seconds
  header["RateLimit-Policy"] = caller.policy
  header["RateLimit"] = string.format('"tenant";r=%d;t=%d', remaining, seconds)
  if used > caller.quota then
    header["Retry-After"] = seconds
    return ngx.exit(ngx.HTTP_TOO_MANY_REQUESTS)
  end
end
