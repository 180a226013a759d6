/** Flags, environment variables and files as typed configuration. Start at flags/flag-table.ts, then parse.ts. */

export { ARCHIVE_USAGE, type ArchiveConfig, archiveConfig } from './archive-config.ts';
export { type JwtConfig } from './auth-config.ts';
export { countOf, readCommandFlags } from './command-flags.ts';
export { type ClusterDiscovery, type DiscoveryTls, type DnsDiscovery } from './discovery-config.ts';
export { type Environment, readText } from './flags/environment.ts';
export { ConfigError, type Flag, type Note } from './flags/flag.ts';
export { FLAGS } from './flags/flag-table.ts';
export { parseValue } from './flags/flag-value.ts';
export { type Runtime } from './flags/help.ts';
export { Settings } from './flags/settings.ts';
export { isSecure, type MemberUrl, parseUrls } from './flags/url.ts';
export { clusterIdOf, memberIdOf } from './member-id.ts';
export { configured, type Parsed, parse } from './parse.ts';
export {
  REPLICA_USAGE,
  type ReplicaConfig,
  replicaConfig,
  sharedFlags,
  type UpstreamConfig,
} from './replica-config.ts';
export { REVERT_USAGE, type RevertConfig, revertConfig } from './revert-config.ts';
export {
  bootstrapProblem,
  type InitialMember,
  parseInitialCluster,
  quotaBytesOf,
  type ServerConfig,
} from './server-config.ts';
export { type PortTlsConfig } from './tls-config.ts';
export { TOP_USAGE, topConfig, USAGE_COMMAND_USAGE, usageConfig } from './usage-config.ts';
