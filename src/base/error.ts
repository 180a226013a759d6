/**
 * The table of all errors that a client can see: a name for the code, the gRPC status and the text. The texts are
 * etcd's to the letter (api/v3rpc/rpctypes), because clients compare them.
 *
 * `definite` says what the caller may conclude. After a definite error, the request had no effect and never will. After
 * an indefinite one, it may have taken effect, or may do so later.
 */

/** gRPC status codes, https://grpc.io/docs/guides/status-codes/. */
export const Status = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;
export type Status = (typeof Status)[keyof typeof Status];

/** The name of a status in gRPC's Go library: 'OK', 'PermissionDenied'. */
export function statusName(status: Status): string {
  const [name = ''] = Object.entries(Status).find(([, code]) => code === status) ?? [];
  return status === Status.ok ? 'OK' : name.charAt(0).toUpperCase() + name.slice(1);
}

/** The status and the text of each error. It is definite unless its row says otherwise. */
const TABLE = {
  emptyKey: ['invalidArgument', 'etcdserver: key is not provided'],
  keyNotFound: ['invalidArgument', 'etcdserver: key not found'],
  valueProvided: ['invalidArgument', 'etcdserver: value is provided'],
  leaseProvided: ['invalidArgument', 'etcdserver: lease is provided'],
  tooManyOps: ['invalidArgument', 'etcdserver: too many operations in txn request'],
  duplicateKey: ['invalidArgument', 'etcdserver: duplicate key given in txn request'],
  invalidClientApiVersion: ['invalidArgument', 'etcdserver: invalid client api version'],
  invalidSortOption: ['invalidArgument', 'etcdserver: invalid sort option'],
  rangeStreamUnsupported: ['unimplemented', 'RangeStream does not support custom sort orders'],
  rangeStreamFiltered: ['unimplemented', 'RangeStream does not support revision filters'],
  badMemberUrls: ['invalidArgument', 'etcdserver: given member URLs are invalid'],
  requestTooLarge: ['invalidArgument', 'etcdserver: request is too large'],
  compacted: ['outOfRange', 'etcdserver: mvcc: required revision has been compacted'],
  futureRevision: ['outOfRange', 'etcdserver: mvcc: required revision is a future revision'],
  noSpace: ['resourceExhausted', 'etcdserver: mvcc: database space exceeded'],
  tooManyRequests: ['resourceExhausted', 'etcdserver: too many requests'],
  leaseNotFound: ['notFound', 'etcdserver: requested lease not found'],
  leaseExists: ['failedPrecondition', 'etcdserver: lease already exists'],
  leaseTtlTooLarge: ['outOfRange', 'etcdserver: too large lease TTL'],
  memberNotFound: ['notFound', 'etcdserver: member not found'],
  memberIdExists: ['failedPrecondition', 'etcdserver: member ID already exist'],
  peerUrlExists: ['failedPrecondition', 'etcdserver: Peer URLs already exists'],
  notEnoughStarted: ['failedPrecondition', 'etcdserver: re-configuration failed due to not enough started members'],
  memberNotLearner: ['failedPrecondition', 'etcdserver: can only promote a learner member'],
  learnerNotReady: ['failedPrecondition', 'etcdserver: can only promote a learner member which is in sync with leader'],
  tooManyLearners: ['failedPrecondition', 'etcdserver: too many learner members in cluster'],
  notSupportedForLearner: ['failedPrecondition', 'etcdserver: rpc not supported for learner'],
  badLeaderTransferee: ['failedPrecondition', 'etcdserver: bad leader transferee'],
  unhealthy: ['unavailable', 'etcdserver: unhealthy cluster'],
  clusterIdMismatch: ['failedPrecondition', 'etcdserver: cluster ID mismatch'],
  notLeader: ['failedPrecondition', 'etcdserver: not leader'],
  notCapable: ['failedPrecondition', 'etcdserver: not capable'],
  noLeader: ['unavailable', 'etcdserver: no leader'],
  leaderChanged: ['unavailable', 'etcdserver: leader changed', 'indefinite'],
  stopped: ['unavailable', 'etcdserver: server stopped', 'indefinite'],
  timeout: ['unavailable', 'etcdserver: request timed out', 'indefinite'],
  corrupt: ['dataLoss', 'etcdserver: corrupt cluster'],
  watchCanceled: ['canceled', 'etcdserver: watch canceled'],
  // Used by locks and elections. etcd gives them no better status.
  sessionExpired: ['unknown', 'mutex: session is expired'],
  electionNoLeader: ['unknown', 'election: no leader'],
  electionNotLeader: ['unknown', 'election: not leader'],
  leaderKeyMissing: ['unknown', '"leader" field must be provided'],
  userEmpty: ['invalidArgument', 'etcdserver: user name is empty'],
  userExists: ['failedPrecondition', 'etcdserver: user name already exists'],
  userNotFound: ['failedPrecondition', 'etcdserver: user name not found'],
  roleEmpty: ['invalidArgument', 'etcdserver: role name is empty'],
  roleExists: ['failedPrecondition', 'etcdserver: role name already exists'],
  roleNotFound: ['failedPrecondition', 'etcdserver: role name not found'],
  roleNotGranted: ['failedPrecondition', 'etcdserver: role is not granted to the user'],
  permissionNotGiven: ['invalidArgument', 'etcdserver: permission not given'],
  permissionNotGranted: ['failedPrecondition', 'etcdserver: permission is not granted to the role'],
  permissionDenied: ['permissionDenied', 'etcdserver: permission denied'],
  authFailed: ['invalidArgument', 'etcdserver: authentication failed, invalid user ID or password'],
  authNotEnabled: ['failedPrecondition', 'etcdserver: authentication is not enabled'],
  invalidAuthManagement: ['invalidArgument', 'etcdserver: invalid auth management'],
  invalidAuthToken: ['unauthenticated', 'etcdserver: invalid auth token'],
  oldAuthRevision: ['invalidArgument', 'etcdserver: revision of auth store is old'],
  rootUserMissing: ['failedPrecondition', 'etcdserver: root user does not exist'],
  rootRoleMissing: ['failedPrecondition', 'etcdserver: root user does not have root role'],
  /** bcrypt uses only the first 72 bytes. The text is that of Go's library. */
  passwordTooLong: ['unknown', 'bcrypt: password length exceeds 72 bytes'],
  /** Used by the health service, with gRPC's text. */
  unknownService: ['notFound', 'unknown service'],
  /** etcd has no such error: it stops when the disk is full. */
  logFailed: ['unavailable', 'etcdserver: the log cannot be written'],
  /** etcd has no such limit. */
  tooManyAlarms: ['resourceExhausted', 'etcdserver: too many alarms'],
  /** Ours: etcd cannot store such a name. */
  nameTooLongToSave: [
    'failedPrecondition',
    'etcdserver: a user or role has a name of more than 32768 bytes: delete it to save a snapshot',
  ],
  badDowngradeVersion: ['invalidArgument', 'etcdserver: wrong downgrade target version format'],
  invalidDowngradeTarget: ['invalidArgument', 'etcdserver: invalid downgrade target version'],
  /** Ours: an etcd of this version would agree. */
  noDowngrade: ['failedPrecondition', 'etcdserver: watchraft has no older version that could read its data'],
} as const;

/** Names for the errors, ours. */
export type ErrorCode = keyof typeof TABLE;

interface ErrorRow {
  readonly status: Status;
  readonly text: string;
  readonly definite: boolean;
}

export const ERRORS = Object.fromEntries(
  Object.entries(TABLE).map(([code, [status, text, outcome]]): [string, ErrorRow] => [
    code,
    { status: Status[status], text, definite: outcome !== 'indefinite' },
  ]),
) as Readonly<Record<ErrorCode, ErrorRow>>;

/** A request that was rejected or failed, by its code in the table. */
export class RequestError extends Error {
  override readonly name = 'RequestError';
  readonly code: ErrorCode;

  constructor(code: ErrorCode, options?: { cause?: unknown }) {
    super(ERRORS[code].text, options);
    this.code = code;
  }

  get status(): Status {
    return ERRORS[this.code].status;
  }

  get definite(): boolean {
    return ERRORS[this.code].definite;
  }
}

/** The text of whatever was thrown. */
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
