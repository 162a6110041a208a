// Each tenant sends requests until its quota is used up. The test passes when none gets more than its quota.
//
//   BASE_URL=https://api.example.com TOKENS="…" REQUEST_PATH=/items k6 run tenants.js
//
// With a demo, the tenants are new and of all tiers. Then each must get exactly its quota (with several nodes: at least
// 99 % of it), the answers must have the data that a client needs to wait, and a tenant with the super admin permission
// must never be refused.
//
// docs/guides/load-tests.md describes the settings and the result.
import { sleep } from 'k6';
import http from 'k6/http';
import { Counter, Gauge } from 'k6/metrics';
import { checkAdmitted, checkRefused } from './lib/answers.js';
import { demo, newRun, token } from './lib/demo.js';
import { header, limits, request, stop } from './lib/first.js';
import { gateways, path, tenants, url } from './lib/gateway.js';
import { options as common } from './lib/load.js';
import { begun, grid, report, thresholds, unmet } from './lib/report.js';
import { number } from './lib/settings.js';

const PATH = demo ? '/api/quota' : path('REQUEST_PATH', '/');
const OVER = number('OVER', 100, 1); // requests above the quota, for each tenant
const VUS = number('VUS', 8, 1); // requests at a time, for each tenant

const tiers = { standard: 1000, premium: 5000, enterprise: 10000 };
const exempt = 'admin'; // in the standard tier, but with the super admin permission
const names = demo ? [exempt, ...Object.keys(tiers)] : tenants.map((_, i) => `tenant-${i + 1}`);

const counters = Object.fromEntries(
  ['admitted', 'refused', 'other', 'above', 'finished'].map((name) => [name, new Counter(name)]),
);
const quotas = new Gauge('quota');

const goals = [
  ['checks', 'rate==1', 'headers or errors were not as documented'],
  ['finished', `count==${names.length}`, 'the quotas were not used up in time'],
];
for (const name of names) {
  const goal = (metric, condition, sentence) =>
    goals.push([`${metric}{tenant:${name}}`, condition, `${name} ${sentence}`]);
  goal('above', 'count==0', 'got more than its quota');
  goal('other', 'count==0', 'got answers that are neither good nor 429');
  if (name === exempt) {
    goal('admitted', `count==${tiers.standard + OVER}`, 'did not get all of its requests');
  } else if (demo) {
    // The last tokens of a quota may be leased to another node than the one asked.
    goal('admitted', `count>=${Math.floor(tiers[name] * (gateways.length > 1 ? 0.99 : 1))}`, 'got less than its quota');
  }
}

export const options = common({
  scenarios: Object.fromEntries(
    names.map((name) => [
      name,
      { executor: 'per-vu-iterations', maxDuration: '30m', env: { TENANT: name }, tags: { tenant: name } },
    ]),
  ),
  thresholds: thresholds(
    [
      ...goals,
      ...names.flatMap((name) => [
        [`quota{tenant:${name}}`, 'value>=0'],
        [`refused{tenant:${name}}`, 'count>=0'],
        [`admitted{tenant:${name}}`, 'count>=0'],
      ]),
    ],
    [],
  ),
  batch: VUS,
  batchPerHost: VUS,
});

export function setup() {
  const began = Date.now() / 1000;
  if (demo) {
    const run = newRun();
    return names.map((name) => {
      const tenant = `k6-${name}-${run}`;
      const claims = name === exempt ? { tier: 'standard', permissions: 'platform:admin' } : { tier: name };
      return { tenant, headers: { Authorization: `Bearer ${token({ tenant, ...claims })}` } };
    });
  }
  tenants.forEach((headers, i) => {
    if (limits(request(url(PATH), headers, 'REQUEST_PATH')).length === 0) {
      stop(`No limit applies to ${names[i]}. Use the token of an ordinary tenant.`);
    }
  });
  console.warn('This test uses up the quotas of these tenants. Press Ctrl-C within 3 s to keep them.');
  sleep(3);
  return tenants.map((headers) => ({ headers, began }));
}

// The limit that an answer is about, and whether it is a quota and not the limit of a burst, which has a shorter window.
function limitOf(answer) {
  const quota = Number(header(answer, 'X-RateLimit-Limit'));
  const all = limits(answer);
  const { window } = all.find((limit) => limit.quota === quota) || { window: Infinity };
  return { quota, window, burst: all.some((limit) => limit.window > window) };
}

// Follows the answers of a tenant, and says how many requests its quota has allowed since began.
function allowance(began) {
  const ends = new Set(); // of fixed windows; a sliding window is not bound to the clock
  let last;
  const age = () => Date.now() / 1000 - began;
  return {
    note(answer) {
      const limit = limitOf(answer);
      if (limit.burst || limit.window === Infinity) {
        return;
      }
      last = limit;
      // Days and months end at midnight of a time zone, which is at a quarter of an hour.
      const grain = limit.window >= 23 * 3600 ? 900 : limit.window;
      const reset = Number(header(answer, 'X-RateLimit-Reset'));
      if (reset % grain <= 1) {
        ends.add(Math.floor(reset / grain));
      }
    },
    quota: () => last?.quota || 0,
    most: () => (last ? last.quota * Math.max(ends.size, 1 + Math.floor(age() / last.window)) : Infinity),
    // Whether the quota comes back faster than this test can use it.
    outruns: () => Boolean(last) && age() > 2 * last.window + 5,
  };
}

export default function (callers) {
  const name = __ENV.TENANT;
  const { tenant, headers, began } = callers[names.indexOf(name)];
  const params = {
    headers,
    responseType: 'text',
    responseCallback: http.expectedStatuses({ min: 200, max: 399 }, 429),
  };
  for (const counter of Object.values(counters)) {
    counter.add(0); // k6 only checks the threshold of a metric that has a value
  }
  const allowed = allowance(began || Date.now() / 1000);
  // Where limits refuse nothing, only this ends the test.
  const most = () => (name === exempt ? tiers.standard : allowed.most()) + OVER;
  let admitted = demo ? 0 : 1; // setup() sent one
  counters.admitted.add(admitted);
  let left = OVER;
  while (left > 0 && admitted < most() && !(left === OVER && allowed.outruns())) {
    const size = Math.min(VUS, left, most() - admitted);
    let pause = 0;
    for (const answer of http.batch(Array.from({ length: size }, () => ({ method: 'GET', url: url(PATH), params })))) {
      allowed.note(answer);
      if (answer.status >= 200 && answer.status < 400) {
        admitted++;
        counters.admitted.add(1);
        if (demo && name !== exempt) {
          checkAdmitted(answer, tiers[name], tenant);
        }
      } else if (answer.status === 429 && limitOf(answer).burst) {
        pause = Math.max(pause, Number(header(answer, 'Retry-After')) || 1);
      } else if (answer.status === 429) {
        left--;
        counters.refused.add(1);
        if (demo) {
          checkRefused(answer, tiers[name], tenant);
        }
      } else {
        left--;
        counters.other.add(1);
      }
    }
    sleep(pause);
  }
  quotas.add(allowed.quota());
  counters.above.add(Math.max(0, admitted - allowed.most()));
  counters.finished.add(left === 0 || admitted >= most() ? 1 : 0);
}

export function handleSummary(data) {
  if (!begun(data)) {
    return {};
  }
  const value = (metric, name) => data.metrics[`${metric}{tenant:${name}}`].values;
  const rows = names.map((name) => ({
    tenant: name,
    quota: value('quota', name).value || 'none',
    admitted: value('admitted', name).count,
    refused: value('refused', name).count,
    other: value('other', name).count,
  }));
  return report({
    title: 'Each tenant sends requests until its quota is used up',
    lines: grid(rows),
    broken: unmet(data, goals),
    look: [
      ...rows
        .filter(({ quota, admitted, refused }) => admitted > quota && refused === 0)
        .map(({ tenant }) => `${tenant} was never rejected: is limits.mode shadow, or is a bypass on?`),
      ...failedChecks(data.root_group),
    ],
    result: { tenants: rows },
  });
}

const failedChecks = ({ checks }) =>
  checks.filter(({ fails }) => fails > 0).map(({ name, fails }) => `${fails} × not true: ${name}`);
