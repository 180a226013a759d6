import { expect, test } from 'vitest';
import { connectionOf } from '../../src/config/command-flags.ts';

test("etcdctl's variables may have the quotes and line ends of an env file, but a password stays as it is", () => {
  const environment = {
    ETCDCTL_ENDPOINTS: '"https://a:2379"\r',
    ETCDCTL_CACERT: "'/ca.pem'\r",
    ETCDCTL_USER: 'root\r',
    ETCDCTL_PASSWORD: '"secret"',
  };
  expect(connectionOf({ all: () => [] }, { environment, readFile: (path) => `text of ${path}` })).toEqual({
    endpoints: ['https://a:2379'],
    credentials: { name: 'root', password: '"secret"' },
    tls: { ca: 'text of /ca.pem' },
  });
});
