import { expect, test } from 'vitest';
import { screenLines } from '../../src/cli/usage/top-command.ts';

const REQUEST = {
  user: '',
  address: '127.0.0.1',
  agent: 'grpc-node-js/1.14.7',
  method: 'Put',
  rangeEnd: '',
  latencyMs: 80,
  bytesIn: 3000,
  bytesOut: 28,
  time: 0,
};

function lastLine(key: string, columns: number): string | undefined {
  return screenLines({ total: 1, clients: [], expensive: [{ ...REQUEST, key }] }, { columns, rows: 24 }, []).at(-1);
}

test('a narrow terminal shows the key instead of the agent', () => {
  const key = '/registry/pods/default/web';
  expect(lastLine(key, 80)).toBe(`-     127.0.0.1  80.0 ms  3.0 kB  28 B  Put     ${key}`);
  expect(lastLine(key, 120)).toContain(REQUEST.agent);
});

test('a key that does not fit is marked as cut', () => {
  const line = lastLine('/registry/'.repeat(10), 80);
  expect(line).toHaveLength(79);
  expect(line).toMatch(/…$/);
});
