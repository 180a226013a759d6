/**
 * Ports of 127.0.0.1 for servers in tests, below those that the system gives to connections. Test files run at the
 * same time, in a process each, and none gets a port of another:
 *
 *     25000   files of vitest's first worker, each 200 ports after the file before it, which may not be gone yet
 *     26000   files of its second worker
 *
 * WATCHRAFT_TEST_PORT replaces 25000, so that two checkouts can run their tests at the same time.
 */

const FIRST = Number(process.env['WATCHRAFT_TEST_PORT'] ?? 25_000);
const WORKER_PORTS = 1_000;
const WORKERS = 7;
const FILE_PORTS = 200;

const worker = Number(process.env['VITEST_POOL_ID'] ?? 1) - 1;
const file = Number(process.env['VITEST_WORKER_ID'] ?? 0);
const begin = FIRST + (worker % WORKERS) * WORKER_PORTS + ((file * FILE_PORTS) % WORKER_PORTS);
let next = begin;

/**
 * The first of `count` ports in a row that no other test gets. The default is enough for a local cluster. Its proxies
 * are in this process: a test that ends too late keeps their ports, so the next one had better take its own.
 */
export function takePorts(count = 20): number {
  const port = next;
  next += count;
  if (next > begin + FILE_PORTS) throw new Error(`a test file has ${FILE_PORTS} ports`);
  return port;
}
