/**
 * Credentials, region and endpoint for S3, from the variables and the two files that AWS's tools read. There is no
 * other source: no instance metadata service, no container endpoint, no STS, no credential process.
 */

import { join } from 'node:path';
import { errorCode } from '../../storage/index.ts';

export interface AwsSources {
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly readFile: (path: string) => string;
}

export interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string | undefined;
}

export interface BucketAddress {
  /** Ends with '/'. An object's URL is this and its key. */
  readonly url: string;
  readonly region: string;
}

/** Throws if there are none. */
export function awsCredentials(sources: AwsSources): AwsCredentials {
  const from = (read: (name: string) => string | undefined): AwsCredentials | undefined => {
    const [accessKeyId, secretAccessKey] = [read('aws_access_key_id'), read('aws_secret_access_key')];
    if (accessKeyId === undefined || secretAccessKey === undefined) return undefined;
    return { accessKeyId, secretAccessKey, sessionToken: read('aws_session_token') };
  };
  const fromFile = (file: 'credentials' | 'config'): AwsCredentials | undefined => {
    const profile = profileIn(sources, file);
    return from((name) => profile.get(name));
  };
  const found = from((name) => variable(sources, name.toUpperCase())) ?? fromFile('credentials') ?? fromFile('config');
  if (found !== undefined) return found;
  throw new Error(
    'no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or put them in ' +
      `profile "${profileName(sources)}" of ${pathOf(sources, 'credentials') ?? 'AWS_SHARED_CREDENTIALS_FILE'}`,
  );
}

/** Throws if the region or the endpoint is invalid. */
export function bucketAddress(bucket: string, sources: AwsSources): BucketAddress {
  const profile = profileIn(sources, 'config');
  const region =
    variable(sources, 'AWS_REGION') ?? variable(sources, 'AWS_DEFAULT_REGION') ?? profile.get('region') ?? 'us-east-1';
  if (!/^[\w-]+$/.test(region)) throw new Error(`${JSON.stringify(region)} is not the name of a region`);
  const endpoint =
    variable(sources, 'AWS_ENDPOINT_URL_S3') ?? variable(sources, 'AWS_ENDPOINT_URL') ?? profile.get('endpoint_url');
  if (endpoint !== undefined) {
    if (!/^https?:\/\/[^@?#]+$/i.test(endpoint) || !URL.canParse(endpoint)) {
      throw new Error('the S3 endpoint (AWS_ENDPOINT_URL) must have the form https://host:port or http://host:port');
    }
    return { url: `${endpoint.replace(/\/+$/, '')}/${bucket}/`, region };
  }
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
  // AWS's wildcard certificate does not cover a bucket name with dots.
  return { url: /^[a-z0-9-]+$/.test(bucket) ? `https://${bucket}.${host}/` : `https://${host}/${bucket}/`, region };
}

/** Env files and Secrets often leave quotes or a line end in a value. */
function cleaned(value: string | undefined): string | undefined {
  return value?.trim().replace(/^(["'])(.*)\1$/, '$2') || undefined;
}

const variable = ({ environment }: AwsSources, name: string): string | undefined => cleaned(environment[name]);

const profileName = (sources: AwsSources): string => variable(sources, 'AWS_PROFILE') ?? 'default';

function pathOf(sources: AwsSources, file: 'credentials' | 'config'): string | undefined {
  const home = variable(sources, 'HOME') ?? variable(sources, 'USERPROFILE');
  const given = variable(sources, file === 'config' ? 'AWS_CONFIG_FILE' : 'AWS_SHARED_CREDENTIALS_FILE');
  return given ?? (home === undefined ? undefined : join(home, '.aws', file));
}

/** The settings of the chosen profile; none if the file does not exist. */
function profileIn(sources: AwsSources, file: 'credentials' | 'config'): ReadonlyMap<string, string | undefined> {
  const settings = new Map<string, string | undefined>();
  let section: string | undefined;
  for (const line of textOf(sources, pathOf(sources, file)).split(/[\r\n]+/)) {
    section = /^\s*\[\s*(?:profile\s+)?(.*?)\s*\]/.exec(line)?.[1] ?? section;
    const [, name, value] = /^\s*(\w+)\s*=(.*?)(?:\s[#;].*)?$/.exec(line) ?? [];
    if (name !== undefined && section === profileName(sources)) settings.set(name.toLowerCase(), cleaned(value));
  }
  return settings;
}

function textOf({ readFile }: AwsSources, path: string | undefined): string {
  try {
    return path === undefined ? '' : readFile(path);
  } catch (error) {
    if (errorCode(error) === 'ENOENT' || errorCode(error) === 'ENOTDIR') return '';
    throw error;
  }
}
