/** Puts the accounting and the audit log around the methods of a member or a replica. */

import type { Clock, Logger } from '../../base/index.ts';
import type { ServerConfig } from '../../config/index.ts';
import { AuditFile } from '../../ops/index.ts';
import { Accounting, Audit, tapping } from '../../rpc/index.ts';
import { type CallContext, type Interceptor, intercept, type Methods } from '../../wire/index.ts';
import type { MemberMetricsOptions } from '../metrics/member-metrics.ts';

/** Undefined without --audit-log. Rejects if the file cannot be opened. */
export async function openAuditFile(
  { audit }: ServerConfig,
  clock: Clock,
  logger: Logger,
): Promise<AuditFile | undefined> {
  return audit === undefined ? undefined : await AuditFile.open({ ...audit, clock, logger });
}

export function auditMetrics(file: AuditFile | undefined): NonNullable<MemberMetricsOptions['more']> {
  if (file === undefined) return [];
  const name = 'watchraft_audit_dropped_lines_total';
  return [{ type: 'counter', name, help: 'Lines of the audit log that were lost.', read: () => file.dropped }];
}

interface ClientActivityOptions {
  readonly config: ServerConfig;
  readonly clock: Clock;
  readonly auditFile: AuditFile | undefined;
  readonly userOf: (call: CallContext) => string;
}

interface ClientActivity {
  readonly accounting: Accounting;
  readonly audit: Audit | undefined;
  /** `inner` runs between these two and each method. */
  readonly around: (methods: Methods, ...inner: readonly Interceptor[]) => Methods;
}

export function clientActivity({ config, clock, auditFile, userOf }: ClientActivityOptions): ClientActivity {
  const shared = { clock, userOf, txnOpsMax: config.txnOperationsMax };
  const accounting = new Accounting(shared);
  const audit = config.audit && auditFile && new Audit({ ...shared, ...config.audit, write: auditFile.write });
  const outer = tapping(accounting.tap, audit?.tap);
  return {
    accounting,
    audit,
    around: (methods, ...inner) =>
      new Map(Array.from(methods, ([name, method]) => [name, intercept(name, method, outer, ...inner)])),
  };
}
