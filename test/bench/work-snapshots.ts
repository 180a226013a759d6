/** Reads of the whole store, with small and with large values. Needs etcdctl and etcdutl on the PATH. */

import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { promisify } from 'node:util';
import { KubernetesLoad } from './kubernetes-load.ts';
import { runLoad } from './load-child.ts';
import { hashOf } from './raw-call.ts';
import { less, type Measured } from './sample.ts';
import type { BenchServer } from './server-process.ts';
import type { Work } from './work.ts';

const SMALL_VALUE_BYTES = 300;
const LARGE_VALUE_BYTES = 10_000;
const KEYS_PER_POD = 25;
const PODS_MIN = 64;

export const snapshots: Work = {
  name: 'snapshots',
  title: 'Snapshots',
  isUnpinned: true,
  async run(stage) {
    const { keys } = stage;
    const pods = Math.max(PODS_MIN, Math.round(keys / KEYS_PER_POD));
    const small = await stage.withServer(async (server) => {
      await runLoad({ kind: 'fill', port: server.port, keys, valueBytes: SMALL_VALUE_BYTES });
      return await measure(server, `${keys.toLocaleString('en')} values of ${SMALL_VALUE_BYTES} bytes`);
    });
    const large = await stage.withServer(async (server) => {
      using load = await KubernetesLoad.open({ pods, podBytes: LARGE_VALUE_BYTES, isEncrypted: false }, [server.port]);
      await load.create();
      return await measure(server, `${pods.toLocaleString('en')} values of ${LARGE_VALUE_BYTES / 1000} kB`);
    });
    return [...small, ...large];
  },
};

async function measure(server: BenchServer, store: string): Promise<Measured[]> {
  const { command, dataDir } = server.options;
  const [file, restored] = [`${dataDir}.db`, `${dataDir}.restored`];
  const timed = async (name: string, work: () => Promise<unknown>): Promise<Measured> => {
    const begun = performance.now();
    await work();
    return less(`${store}: ${name}`, 's', (performance.now() - begun) / 1000);
  };
  const run = ([program = '', ...args]: readonly string[]): Promise<unknown> => promisify(execFile)(program, args);
  const restorer = server.isNode ? command : ['etcdutl'];
  try {
    return [
      await timed('HashKV', () => hashOf(server.port, 0)),
      await timed('snapshot save', () =>
        run(['etcdctl', `--endpoints=127.0.0.1:${server.port}`, 'snapshot', 'save', file]),
      ),
      await timed('snapshot restore', () => run([...restorer, 'snapshot', 'restore', file, `--data-dir=${restored}`])),
    ];
  } finally {
    for (const path of [file, restored]) await rm(path, { recursive: true, force: true });
  }
}
