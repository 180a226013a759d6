/**
 * Comes before every test file, which runs in a process of its own: ends that process when its parent is gone, however
 * that has ended. The members that its tests have started end with it; they would otherwise hold their ports, and the
 * next run's tests fail for it.
 */

process.once('disconnect', () => process.exit(1));

// Without a listener a signal ends the process at once, and its servers' directories stay.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
