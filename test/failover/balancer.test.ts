import { expect, test } from 'vitest';
import { ERRORS, type ErrorCode, Status } from '../../src/base/index.ts';
import { PROBE_TIMEOUT_MS, SILENCE_MS } from '../../src/failover/health-probe.ts';
import { Balancer, type Failure, type ProbeDone, type Route } from '../../src/failover/index.ts';
import { RECONNECT_MS } from '../../src/failover/route.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

class FakeConnection {
  isClosed = false;
  /** The health check in flight. */
  respond: ProbeDone | undefined;

  probe(done: ProbeDone): () => void {
    this.respond = done;
    return () => {
      this.respond = undefined;
    };
  }

  close(): void {
    this.isClosed = true;
  }
}

const failureOf = (code: ErrorCode): Failure => ({ status: ERRORS[code].status, message: ERRORS[code].text });

/** A balancer whose first route is old enough to be replaced. */
function setUp(endpoints: readonly string[], probesWhenSilent = true) {
  const clock = new SimulatedClock();
  const balancer = new Balancer({ endpoints, clock, probesWhenSilent, open: () => new FakeConnection() });
  const route = balancer.route();
  clock.advance(RECONNECT_MS);
  const aborted: string[] = [];
  const track = (name: string, isMovable: boolean, on: Route<FakeConnection> = route): (() => void) =>
    on.track({ isMovable, abort: () => aborted.push(name) });
  return { clock, balancer, route, aborted, track };
}

test('failures of one route move new calls by one endpoint, and leave its streams alone', () => {
  const { balancer, route, aborted, track } = setUp(['a', 'b', 'c']);
  track('watch', true);
  route.failed(failureOf('permissionDenied'));
  expect(balancer.endpoint).toBe('a');
  for (let i = 0; i < 3; i++) route.failed(failureOf('timeout'));
  route.connection.respond?.(undefined);
  expect([balancer.endpoint, aborted, route.connection.isClosed]).toEqual(['b', [], false]);
});

test.each<Failure>([
  failureOf('noLeader'),
  failureOf('notSupportedForLearner'),
  { status: Status.unavailable, message: 'No connection established: connect ECONNREFUSED' },
])('after "$message" streams move, a write finishes, and the only endpoint gets a new connection', (failure) => {
  const { balancer, route, aborted, track } = setUp(['a']);
  track('watch', true);
  const endWrite = track('write', false);
  route.failed(failure);
  expect([aborted, route.connection.isClosed]).toEqual([['watch'], false]);
  expect(balancer.route()).not.toBe(route);
  endWrite();
  expect(route.connection.isClosed).toBe(true);
});

test('a timeout leads to a health check, which finds a partitioned member', () => {
  const { balancer, route } = setUp(['a'], false);
  route.failed(failureOf('timeout'));
  expect(balancer.route()).toBe(route);
  route.connection.respond?.(failureOf('noLeader'));
  expect(balancer.route()).not.toBe(route);
});

test('an outage causes one reconnect per second at most', () => {
  const { clock, balancer } = setUp(['a']);
  const routes = new Set<unknown>();
  for (let ms = 0; ms < 5 * RECONNECT_MS; ms += 10) {
    balancer.route().failed(failureOf('noLeader'));
    routes.add(balancer.route());
    clock.advance(10);
  }
  expect(routes.size).toBe(5);
});

test.each([
  [
    ['a', 'b'],
    ['watch', 'write'],
  ],
  [['a'], ['watch']],
])('with the endpoints %j, a member that hangs ends %j', (endpoints, expected) => {
  const { clock, route, aborted, track } = setUp(endpoints);
  track('watch', true);
  track('write', false);
  clock.advance(SILENCE_MS + PROBE_TIMEOUT_MS - 1);
  expect(aborted).toEqual([]);
  clock.advance(1);
  expect([aborted, route.isActive]).toEqual([expected, false]);
});

test('a route that was left still ends its calls when the member hangs', () => {
  const { clock, route, aborted, track } = setUp(['a', 'b']);
  track('write', false);
  route.leave('no leader');
  clock.advance(SILENCE_MS + PROBE_TIMEOUT_MS);
  expect([aborted, route.connection.isClosed]).toEqual([['write'], true]);
});

test('a member does not hang if other messages come while the health check waits', () => {
  const { clock, route, aborted, track } = setUp(['a', 'b']);
  track('write', false);
  clock.advance(SILENCE_MS + 1);
  route.received();
  clock.advance(PROBE_TIMEOUT_MS);
  expect(aborted).toEqual([]);
  clock.advance(SILENCE_MS + PROBE_TIMEOUT_MS);
  expect(aborted).toEqual(['write']);
});

test('a connection that takes long to open gets more time with each attempt', () => {
  const { clock, balancer, track } = setUp(['a']);
  const timeouts = Array.from({ length: 4 }, () => {
    const route = balancer.route();
    const startedAt = clock.now();
    track('connecting', true, route);
    while (route.isActive) clock.advance(100);
    return clock.now() - startedAt - SILENCE_MS;
  });
  expect(timeouts).toEqual([2000, 4000, 8000, 8000]);
});

test('an extra route fails alone, and is dropped with the main one', () => {
  const { balancer, route, aborted, track } = setUp(['a', 'b']);
  const [first, second] = [balancer.addRoute(route), balancer.addRoute(route)];
  track('first', true, first);
  track('second', true, second);
  first.drop('closed');
  expect([balancer.route(), aborted]).toEqual([route, ['first']]);
  route.leave('no leader');
  expect([balancer.endpoint, aborted]).toEqual(['b', ['first', 'second']]);
});

test('no timer is left without calls, or after close', () => {
  const { clock, balancer, route, track } = setUp(['a', 'b']);
  track('read', false)();
  expect(clock.nextAt()).toBeUndefined();
  track('write', false);
  route.suspect();
  balancer.close();
  expect([clock.nextAt(), route.connection.isClosed, route.connection.respond]).toEqual([undefined, true, undefined]);
});
