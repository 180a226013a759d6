/** Chooses the kind of target from what the user typed. */

import { fileURLToPath } from 'node:url';
import type { AwsSources } from './aws-settings.ts';
import { DirectoryTarget } from './directory-target.ts';
import { S3Target } from './s3-target.ts';
import type { Target } from './target.ts';

/** Meant as S3, even if it is not a valid URL. As a relative path it would put the backup on the local disk. */
const LIKE_S3 = /^(?:s3:|s3\/\/|arn:)/i;

/** Throws if the location is invalid. Does not access the target. */
export function openTarget(location: string, sources: AwsSources): Target {
  if (/^~(?:$|[/\\])/.test(location)) {
    throw new Error(`${JSON.stringify(location)}: no shell has expanded the ~. Write the full path`);
  }
  const scheme = /^([a-z][a-z0-9+]+):\//i.exec(location)?.[1]?.toLowerCase();
  if (scheme === undefined && !LIKE_S3.test(location)) return new DirectoryTarget(location);
  if (scheme === 'file') return new DirectoryTarget(fileURLToPath(location));
  if (/^s3:\/\//i.test(location)) return new S3Target(location, sources);
  throw new Error(
    'an archive is a directory or s3://bucket/prefix. For an S3-compatible server, put its URL in AWS_ENDPOINT_URL',
  );
}
