// The first requests of a test. They find what would spoil it, and end it with one sentence before there is load.
import encoding from 'k6/encoding';
import exec from 'k6/execution';
import http from 'k6/http';
import ws from 'k6/ws';

/** Ends the test with an error. */
export const stop = (...sentences) => exec.test.abort(sentences.filter(Boolean).join(' '));

/** A response header by its name in any case, or undefined. */
export function header(response, name) {
  const wanted = name.toLowerCase();
  const [, value] = Object.entries(response.headers).find(([key]) => key.toLowerCase() === wanted) || [];
  return value;
}

// What k6 says when there is no answer, and what that means for the user.
const causes = [
  [/connection refused/, 'Nothing listens there. Is the gateway running, and is BASE_URL right?'],
  [/no such host|server misbehaving/, 'The name is not known. Is BASE_URL right?'],
  [/unknown authority/, 'The certificate is not from a known authority. If that is intended, set INSECURE=1.'],
  [/x509|certificate/, 'The certificate is not valid for this name or time. To test all the same, set INSECURE=1.'],
  [/HTTP response to HTTPS|first record does not look/, 'It speaks HTTP and not HTTPS: begin BASE_URL with http://.'],
  [/timeout|deadline/, 'No answer came in time.'],
  [/EOF|reset/, 'It closed the connection without an answer. If it expects TLS, begin BASE_URL with https://.'],
];

function noAnswer(url, error) {
  const [, cause] = causes.find(([pattern]) => pattern.test(error)) || [];
  stop(`No answer from ${url}.`, cause || error);
}

// The members of a JSON text, or none when it is something else.
function members(json) {
  try {
    return JSON.parse(json()) || {};
  } catch {
    return {};
  }
}

// The reason in an error answer of sluice (RFC 9457) or FastAPI.
function reason(body) {
  const { detail } = members(() => body);
  return typeof detail === 'string' ? detail.replace(/[^.]$/, '$&.') : '';
}

const MORE_QUOTA =
  'Use a token that is exempt from limits, or of a tenant with a higher quota. ' +
  'Without tokens, raise limits.anonymous in the configuration.';

const advice = {
  200: (variable) => `Set ${variable} to the path of a WebSocket.`,
  400: () => 'If the gateway expects TLS here, begin BASE_URL with https://.',
  401: () => 'Set TOKEN to a valid access token, or API_KEY to an API key.',
  403: (variable) => `Use a token that may use this path, or another ${variable}.`,
  404: (variable) => `Set ${variable} to a path that answers with 200.`,
  429: () => MORE_QUOTA,
};

function refused(url, status, body, variable) {
  stop(`${url} answers ${status}.`, reason(body), (advice[status] || (() => ''))(variable));
}

/** Requests a URL as a caller. variable is the setting that has its path. */
export function request(url, headers, variable) {
  let response;
  try {
    response = http.get(url, { headers, redirects: 0, responseType: 'text', timeout: '30s', throw: true });
  } catch (error) {
    noAnswer(url, error.message);
  }
  if (response.status >= 300 && response.status < 400) {
    stop(`${url} redirects to ${header(response, 'Location')}.`, `Set BASE_URL and ${variable} to the final address.`);
  }
  if (response.status >= 400) {
    refused(url, response.status, response.body, variable);
  }
  return response;
}

/** Opens a WebSocket as a caller and closes it, before a test that takes some seconds. */
export function connect(url, headers, variable, seconds) {
  const { status, body, error } = ws.connect(url, { headers }, (socket) => socket.on('open', () => socket.close()));
  if (!status) {
    noAnswer(url, error);
  }
  if (status !== 101) {
    refused(url, status, body, variable);
  }
  outlasts(headers, seconds);
}

// Checks that the caller's token is valid until the end.
function outlasts(headers, seconds) {
  const [, payload] = /^Bearer [\w-]+\.([\w-]+)\./.exec(headers.Authorization || '') || [];
  const { exp } = members(() => encoding.b64decode(payload, 'rawurl', 's'));
  const left = exp - Date.now() / 1000;
  if (left < seconds) {
    stop(
      `The token expires in ${Math.ceil(left)} s, but the test takes ${Math.ceil(seconds)} s.`,
      'Use a newer token or an API key.',
    );
  }
}

/** The limits in an answer: name, quota, window in seconds, and how many requests are left. */
export function limits(response) {
  const items = (name, pattern) => [...(header(response, name) || '').matchAll(pattern)];
  const left = Object.fromEntries(items('RateLimit', /"([^"]*)";r=(\d+)/g).map(([, name, r]) => [name, Number(r)]));
  return items('RateLimit-Policy', /"([^"]*)";q=(\d+);w=(\d+)/g).map(([, name, quota, window]) => ({
    name,
    quota: Number(quota),
    window: Number(window),
    left: left[name],
  }));
}

// Checks that the limits in an answer admit a rate of requests for some time.
function admits(response, rate, seconds) {
  for (const { name, quota, window, left } of limits(response)) {
    const time = Math.min(seconds, window);
    const most = time < window ? left : quota;
    if (rate * time > most) {
      stop(
        `The test sends ${Math.ceil(rate * time)} requests in ${Math.ceil(time)} s.`,
        `The limit "${name}" admits ${most}.`,
        MORE_QUOTA,
        'Or lower RATE or DURATION.',
      );
    }
  }
}

/** Checks that a caller may request a URL at a rate for some time, of a test that takes total seconds. */
export function check(url, headers, variable, rate, seconds, total = seconds) {
  const response = request(url, headers, variable);
  outlasts(headers, total);
  admits(response, rate, seconds);
}
