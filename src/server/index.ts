/** The composition root. member-server.ts wires up a member, replica-server.ts a replica. */

export { runArchiver } from './archive-server.ts';
export { describedCluster } from './bootstrap/new-cluster.ts';
export { type Host, runServer, startServer } from './member-server.ts';
export { startReplica } from './replica-server.ts';
export { ShutdownReason } from './shutdown-reason.ts';
export { startFields, welcome } from './start-output.ts';
