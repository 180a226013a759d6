/**
 * npm run stalls -- test/client: runs tests while their servers stand still for up to four seconds, one after the
 * other, as processes do on a busy machine. So a test that fails by chance fails soon.
 */

import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { descendants } from '../support/descendants.ts';

const STALL_MS_MAX = 4000;
const BETWEEN_MS = 1500;
/** The command line of a server, whose words end with a zero byte. */
const SERVER = /\/dist\/cli\/main\.js\0|^etcd\0/;

/** False if the process is gone. */
function sendSignal(pid: number, signal: 'SIGSTOP' | 'SIGCONT'): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}

function isServer(pid: number): boolean {
  try {
    return SERVER.test(readFileSync(`/proc/${pid}/cmdline`, 'latin1'));
  } catch {
    return false;
  }
}

const tests = spawn('npx', ['vitest', 'run', ...process.argv.slice(2)], { stdio: 'inherit' });
let stalls = 0;
tests.on('exit', (code) => {
  console.log(`servers stood still ${stalls} times`);
  process.exit(code ?? 1);
});
for (;;) {
  await sleep(2 * BETWEEN_MS * Math.random());
  const servers = descendants().filter(isServer);
  const pid = servers[Math.floor(servers.length * Math.random())];
  if (pid === undefined || !sendSignal(pid, 'SIGSTOP')) continue;
  stalls++;
  void sleep(STALL_MS_MAX * Math.random()).then(() => sendSignal(pid, 'SIGCONT'));
}
