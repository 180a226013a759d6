/**
 * The flags of the server as options. Written from their table: see test/tidy/server-options.test.ts.
 *
 * A list is an array, or text with commas. A time is a number of milliseconds, or text with a unit: '5m'.
 */
export interface ServerFlags {
  /** Name of this member. Default: default. */
  readonly name?: string | undefined;
  /** Directory of the log, to put it on another disk. */
  readonly walDir?: string | undefined;
  /** Entries between two checkpoints, from which a restart replays the log. Default: 10000. */
  readonly snapshotCount?: number | undefined;
  /** Milliseconds between a leader's heartbeats. Default: 100. */
  readonly heartbeatInterval?: number | undefined;
  /** Milliseconds without a leader before an election. Default: 1000. */
  readonly electionTimeout?: number | undefined;
  /** Shorten the first election timeout after a start. Default: true. */
  readonly initialElectionTickAdvance?: boolean | undefined;
  /** Where to listen for HTTP/1 clients, to separate them from gRPC. */
  readonly listenClientHttpUrls?: string | readonly string[] | undefined;
  /** Size of the store at which writes are rejected; 0: 2 GiB, -1: no limit. Default: 0. */
  readonly quotaBackendBytes?: number | undefined;
  /** Memory of keys at which writes are rejected; 0: what fits, -1: no limit. Default: 0. */
  readonly quotaMemoryBytes?: number | undefined;
  /** Memory for the large responses of all clients; 0: an eighth of all. Default: 0. */
  readonly quotaResponseBytes?: number | undefined;
  /** Memory for cached values; 0: a 32nd of all, up to 32 MiB. Default: 0. */
  readonly backendCacheBytes?: number | undefined;
  /** Most operations in a transaction. Default: 128. */
  readonly maxTxnOps?: number | undefined;
  /** Largest request of a client, up to 66060288. Default: 1572864. */
  readonly maxRequestBytes?: number | undefined;
  /** Most calls at once on a connection. Default: 4294967295. */
  readonly maxConcurrentStreams?: number | undefined;
  /** Shortest time between a client's pings; others are disconnected. Default: 5s. */
  readonly grpcKeepaliveMinTime?: number | string | undefined;
  /** How often a silent connection is pinged; 0: never. Default: 2h. */
  readonly grpcKeepaliveInterval?: number | string | undefined;
  /** Time to wait for a ping response before disconnecting; 0: no pings. Default: 20s. */
  readonly grpcKeepaliveTimeout?: number | string | undefined;
  /** HTTP/2 implementation: 'native', or the library 'grpc-js'. Default: native. */
  readonly wire?: 'native' | 'grpc-js' | undefined;
  /** Let several processes listen on one port. Default: false. */
  readonly socketReusePort?: boolean | undefined;
  /** Serve JSON over HTTP/1. Default: true. */
  readonly enableGrpcGateway?: boolean | undefined;
  /** The first members: name=url,name=url; by default this one alone. */
  readonly initialCluster?: string | undefined;
  /** 'new', or 'existing' to join a cluster. Default: new. */
  readonly initialClusterState?: 'new' | 'existing' | undefined;
  /** Distinguishes clusters that have the same addresses. Default: etcd-cluster. */
  readonly initialClusterToken?: string | undefined;
  /** Token of the cluster at the discovery service. */
  readonly discoveryToken?: string | undefined;
  /** Endpoints of the discovery service. */
  readonly discoveryEndpoints?: string | readonly string[] | undefined;
  /** How long connecting to the discovery service may take. Default: 2s. */
  readonly discoveryDialTimeout?: number | string | undefined;
  /** How long the discovery service may take to respond. Default: 5s. */
  readonly discoveryRequestTimeout?: number | string | undefined;
  /** Connect to the discovery service without TLS. Default: true. */
  readonly discoveryInsecureTransport?: boolean | undefined;
  /** Do not check the discovery service's certificate. Default: false. */
  readonly discoveryInsecureSkipTlsVerify?: boolean | undefined;
  /** Client certificate for the discovery service. */
  readonly discoveryCert?: string | undefined;
  /** Private key of that certificate. */
  readonly discoveryKey?: string | undefined;
  /** CA bundle that verifies the discovery service. */
  readonly discoveryCacert?: string | undefined;
  /** User at the discovery service, user[:password]. */
  readonly discoveryUser?: string | undefined;
  /** Password at the discovery service. */
  readonly discoveryPassword?: string | undefined;
  /** Domain whose SRV records name the members. */
  readonly discoverySrv?: string | undefined;
  /** Suffix of the SRV names. */
  readonly discoverySrvName?: string | undefined;
  /** Reject changes of membership that would lose the quorum. Default: true. */
  readonly strictReconfigCheck?: boolean | undefined;
  /** How much history to keep, in the unit of the mode; 0: all. Default: 0. */
  readonly autoCompactionRetention?: string | undefined;
  /** 'periodic' (a duration, or hours) or 'revision' (revisions). Default: periodic. */
  readonly autoCompactionMode?: string | undefined;
  /** Replace this member under a new id if it has lost its data. Default: false. */
  readonly autoRejoin?: boolean | undefined;
  /** Promote learners that have caught up. Default: false. */
  readonly autoPromoteLearners?: boolean | undefined;
  /** Near a quota, compact the oldest history, defragment, and disarm NOSPACE. Default: false. */
  readonly autoRecoverSpace?: boolean | undefined;
  /** History that is always kept: revisions, or a duration such as 10m. Default: 0. */
  readonly autoRecoverSpaceMinHistory?: string | undefined;
  /** Certificate of the client port. */
  readonly certFile?: string | undefined;
  /** Private key of that certificate. */
  readonly keyFile?: string | undefined;
  /** Require client certificates. Default: false. */
  readonly clientCertAuth?: boolean | undefined;
  /** Certificate for the member's calls to itself; by default --cert-file. */
  readonly clientCertFile?: string | undefined;
  /** Private key of that certificate. */
  readonly clientKeyFile?: string | undefined;
  /** Revocation lists for client certificates. */
  readonly clientCrlFile?: string | undefined;
  /** Host names, one of which a client certificate must have. */
  readonly clientCertAllowedHostname?: string | readonly string[] | undefined;
  /** CA bundle that verifies client certificates. */
  readonly trustedCaFile?: string | undefined;
  /** Make a certificate for the client port at the start. Default: false. */
  readonly autoTls?: boolean | undefined;
  /** Certificate of the peer port. */
  readonly peerCertFile?: string | undefined;
  /** Private key of that certificate. */
  readonly peerKeyFile?: string | undefined;
  /** Require certificates from other members. Default: false. */
  readonly peerClientCertAuth?: boolean | undefined;
  /** Certificate for calls to members; by default --peer-cert-file. */
  readonly peerClientCertFile?: string | undefined;
  /** Private key of that certificate. */
  readonly peerClientKeyFile?: string | undefined;
  /** CA bundle that verifies peer certificates. */
  readonly peerTrustedCaFile?: string | undefined;
  /** Common names, one of which a member's certificate must have. */
  readonly peerCertAllowedCn?: string | readonly string[] | undefined;
  /** Host names, one of which a member's certificate must have. */
  readonly peerCertAllowedHostname?: string | readonly string[] | undefined;
  /** Make a certificate for the peer port at the start. Default: false. */
  readonly peerAutoTls?: boolean | undefined;
  /** Years for which these certificates are valid. Default: 1. */
  readonly selfSignedCertValidity?: number | undefined;
  /** Revocation lists for members' certificates. */
  readonly peerCrlFile?: string | undefined;
  /** Reject certificates whose revocation list is past its date. Default: false. */
  readonly strictCrlCheck?: boolean | undefined;
  /** Cipher suites of TLS 1.2; by default the secure ones. */
  readonly cipherSuites?: string | readonly string[] | undefined;
  /** Origins whose pages may call over HTTP/1, besides its own; '*': all. */
  readonly cors?: string | readonly string[] | undefined;
  /** Host names that HTTP/1 requests may name; '*': all, also in browsers. */
  readonly hostWhitelist?: string | readonly string[] | undefined;
  /** Lowest version of TLS: TLS1.2 or TLS1.3. Default: TLS1.2. */
  readonly tlsMinVersion?: string | undefined;
  /** Highest version of TLS: TLS1.2 or TLS1.3. */
  readonly tlsMaxVersion?: string | undefined;
  /** Kind of token, 'simple' or 'jwt', and its options. Default: simple. */
  readonly authToken?: string | undefined;
  /** Cost of hashing passwords, from 4 to 31. Default: 10. */
  readonly bcryptCost?: number | undefined;
  /** Seconds for which an unused simple token is valid. Default: 300. */
  readonly authTokenTtl?: number | undefined;
  /** 'extensive' also measures the duration of each method. Default: basic. */
  readonly metrics?: string | undefined;
  /** Further addresses for /metrics and /health. */
  readonly listenMetricsUrls?: string | readonly string[] | undefined;
  /** The page at /console/: 'true', 'read-only' or 'false'. Default: true. */
  readonly console?: boolean | 'read-only' | undefined;
  /** Logger: 'zap' (JSON or console lines). Default: zap. */
  readonly logger?: string | undefined;
  /** Where the log goes: 'default', 'stderr', 'stdout', or files. Default: default. */
  readonly logOutputs?: string | readonly string[] | undefined;
  /** json or console. Default: json. */
  readonly logFormat?: string | undefined;
  /** Begin a new log file when one is full. Default: false. */
  readonly enableLogRotation?: boolean | undefined;
  /** maxsize (MB, 100), maxage (days), maxbackups, compress, localtime. Default: {}. */
  readonly logRotationConfigJson?: string | undefined;
  /** Log requests that take longer. Default: 300ms. */
  readonly warningUnaryRequestDuration?: number | string | undefined;
  /** File that gets a JSON line for each change and each denied request. */
  readonly auditLog?: string | undefined;
  /** Write reads and watches to the audit log, too. Default: false. */
  readonly auditLogReads?: boolean | undefined;
  /** Leave out requests whose keys all have one of these prefixes. */
  readonly auditLogExcludePrefixes?: string | readonly string[] | undefined;
  /** As --log-rotation-config-json. Default: {"maxbackups":10}. */
  readonly auditLogRotationConfigJson?: string | undefined;
  /** How often the leader compares the stores of all members; 0: never. Default: 0s. */
  readonly corruptCheckTime?: number | string | undefined;
  /** Revisions removed in one step of a compaction. Default: 1000. */
  readonly compactionBatchLimit?: number | undefined;
  /** Accept members from addresses that their certificates do not name. Default: false. */
  readonly peerSkipClientSanVerification?: boolean | undefined;
  /** How often a watcher without events gets a progress notification. Default: 10m. */
  readonly watchProgressNotifyInterval?: number | string | undefined;
  /** Warn of entries that take longer to apply. Default: 100ms. */
  readonly warningApplyDuration?: number | string | undefined;
  /** Most learners in the cluster. Default: 1. */
  readonly maxLearners?: number | undefined;
  /** Pause between two steps of a compaction. Default: 0s. */
  readonly compactionSleepInterval?: number | string | undefined;
  /** Entries kept for slow followers after a snapshot. Default: 5000. */
  readonly snapshotCatchupEntries?: number | undefined;
  /** Make this member a cluster of one, with its data. Default: false. */
  readonly forceNewCluster?: boolean | undefined;
  /** Log at the level debug. Default: false. */
  readonly debug?: boolean | undefined;
}
