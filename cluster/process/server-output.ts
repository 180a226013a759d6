/** Passes the output of this project's servers on to a listener, which the tests use (test/support/secret-scan.ts). */

/** Gets the process's pid and a chunk of its output, which may begin and end anywhere. */
type Listener = (pid: number, text: string) => void;

let listener: Listener | undefined;

export function onServerOutput(listen: Listener): void {
  listener = listen;
}

/** Does nothing for other programs. */
export function serverSaid(program: string, pid: number, text: () => string): void {
  if (listener !== undefined && program === process.execPath) listener(pid, text());
}
