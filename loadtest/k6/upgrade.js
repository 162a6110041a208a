// Requests, long answers and WebSockets while the operator replaces the gateway's process (SIGHUP or sluice reload --upgrade).
// The test passes when nothing is lost.
//
//   BASE_URL=https://api.example.com TOKEN=… REQUEST_PATH=/items SLOW_PATH=/report WS_PATH=/ws k6 run upgrade.js
//
// docs/guides/load-tests.md describes the settings and the result.
import { sleep } from 'k6';
import exec from 'k6/execution';
import { Counter } from 'k6/metrics';
import { check, connect, request } from './lib/first.js';
import { caller, path, socketURL, url } from './lib/gateway.js';
import { constant, get, options as common, sent } from './lib/load.js';
import { begun, failures, figures, report, table, thresholds, unmet } from './lib/report.js';
import { number, seconds } from './lib/settings.js';
import * as sockets from './lib/sockets.js';

const PATH = path('REQUEST_PATH', '/');
const SLOW = path('SLOW_PATH', '');
const SOCKET = path('WS_PATH', '');
const RATE = number('RATE', 10, 0.1);
const DURATION = seconds('DURATION', '1m');
const CONNECTIONS = Math.ceil(number('CONNECTIONS', 10, 1)); // long answers and WebSockets at a time

// An old process tells its clients to leave, so they connect again.
const reconnected = new Counter('reconnected');
let connected = false; // after this virtual user's last request

const scenarios = { requests: constant(RATE, DURATION) };
if (SLOW) {
  scenarios.long = { executor: 'constant-vus', vus: CONNECTIONS, duration: `${DURATION}s`, gracefulStop: '1h' };
}
if (SOCKET) {
  scenarios.sockets = { executor: 'per-vu-iterations', vus: 1, iterations: 1, maxDuration: `${DURATION + 60}s` };
}

const tags = Object.keys(scenarios)
  .filter((name) => name !== 'sockets')
  .map((name) => `scenario:${name}`);
const goals = [
  ...tags.map((tag) => [
    `http_req_failed{${tag}}`,
    'rate==0',
    `${tag === tags[0] ? 'requests' : 'long answers'} were lost`,
  ]),
  ...sockets.goals,
  sent(RATE * DURATION),
];

export const options = common({ scenarios, thresholds: { ...sockets.kept, ...thresholds(goals, tags) } });

export function setup() {
  check(url(PATH), caller, 'REQUEST_PATH', RATE, DURATION);
  if (SLOW) {
    request(url(SLOW), caller, 'SLOW_PATH');
  }
  if (SOCKET) {
    connect(socketURL(SOCKET), caller, 'WS_PATH', DURATION);
  }
  console.log(`Upgrade the gateway now, once or more: sluice reload --upgrade, or kill -HUP. The test takes ${DURATION} s.`);
}

export default function () {
  if (exec.scenario.name === 'sockets') {
    for (let i = 0; i < CONNECTIONS; i++) {
      sockets.hold(SOCKET, Date.now() + DURATION * 1000, true);
    }
    return;
  }
  const response = get(url(exec.scenario.name === 'long' ? SLOW : PATH), caller);
  if (response) {
    reconnected.add(connected && response.timings.connecting > 0 ? 1 : 0);
  } else {
    sleep(0.1); // do not flood a gateway that is down
  }
  connected = Boolean(response);
}

export function handleSummary(data) {
  if (!begun(data)) {
    return {};
  }
  const rows = { requests: figures(data, tags[0]) };
  if (SLOW) {
    rows['long answers'] = figures(data, tags[1]);
  }
  const lines = table(rows);
  const { opened, moved, lost, unanswered } = sockets.figures(data);
  if (SOCKET) {
    lines.push('', `${opened} WebSockets opened, ${moved} of them again after the old process had ended; ${lost} lost`);
  }
  const noticed = (data.metrics.reconnected?.values.count || 0) + moved > 0;
  lines.push(
    '',
    noticed
      ? 'The gateway told its clients to connect again, as it does at an upgrade.'
      : 'No upgrade was noticed. Without a load balancer in between, this means that there was none.',
  );
  return report({
    title: `${RATE} requests/s for ${DURATION} s during upgrades`,
    lines,
    broken: unmet(data, goals),
    look: [...failures(data, tags), ...sockets.endings(data)],
    result: { ...rows, opened, moved, lost, unanswered, noticed },
  });
}
