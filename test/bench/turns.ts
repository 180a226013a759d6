/** Lets several jobs run in turns: only one at a time, until it passes or ends. */

/** Gives the turn to the next job. Resolves when the caller has it again; at once if no other job is left. */
export type Pass = () => Promise<void>;

/** The first job begins. Resolves when all have ended; a job must not reject. */
export async function inTurns(jobs: readonly ((pass: Pass) => Promise<void>)[]): Promise<void> {
  const waiting: (() => void)[] = [];
  const turn = (): Promise<void> => new Promise((resolve) => void waiting.push(resolve));
  const next = (): void => waiting.shift()?.();
  const pass: Pass = () => {
    const again = turn();
    next();
    return again;
  };
  const running = jobs.map((job) =>
    turn()
      .then(() => job(pass))
      .finally(next),
  );
  next();
  await Promise.all(running);
}
