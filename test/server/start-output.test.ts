import { expect, test } from 'vitest';
import { parseUrls } from '../../src/config/flags/url.ts';
import { welcome } from '../../src/server/start-output.ts';

const lines = (urls: string, console: 'full' | 'off' = 'full', httpUrls = ''): readonly string[] =>
  welcome({
    console,
    dataDirectory: 'default.etcd',
    listenClientHttpUrls: parseUrls(httpUrls),
    listenClientUrls: parseUrls(urls),
  })
    .split('\n')
    .filter((line) => /console|watch --/.test(line))
    .map((line) => line.replace(/^ *in an? \w+ +/, ''));

test('a new server says where its console is, and how etcdctl reaches it', () => {
  expect(lines('http://localhost:2379')).toEqual([
    'http://localhost:2379/console/',
    'etcdctl watch --prefix /greeting/',
  ]);
  expect(lines('https://0.0.0.0:2379')).toEqual([
    'https://127.0.0.1:2379/console/',
    'etcdctl --endpoints=https://127.0.0.1:2379 watch --prefix /greeting/',
  ]);
  expect(lines('unix://a.sock')).toEqual(['etcdctl --endpoints=unix://a.sock watch --prefix /greeting/']);
  expect(lines('http://10.0.0.1:2379', 'full', 'http://10.0.0.1:80')[0]).toBe('http://10.0.0.1:80/console/');
  expect(lines('http://localhost:2379', 'off')).toEqual(['etcdctl watch --prefix /greeting/']);
});
