/** Only strings are computed here. No request is made. */

import { expect, test } from 'vitest';
import { type AwsSources, awsCredentials, bucketAddress } from '../../src/archive/target/aws-settings.ts';

function sources(environment: Record<string, string>, files: Record<string, string> = {}): AwsSources {
  const readFile = (path: string): string => {
    if (files[path] === undefined) throw Object.assign(new Error(`no ${path}`), { code: 'ENOENT' });
    return files[path];
  };
  return { environment: { HOME: '/home/a', ...environment }, readFile };
}

const FILES = {
  '/home/a/.aws/credentials':
    '[default]\r\naws_access_key_id = D\r\naws_secret_access_key=d/+=\r\n# [old]\r\n[ prod ]\r\n' +
    'AWS_ACCESS_KEY_ID = "P"\r\naws_secret_access_key = p ; rotated\r\naws_session_token = t\r\n',
  '/home/a/.aws/config': '[default]\nregion = eu-west-1\n[profile prod]\nendpoint_url = http://127.0.0.1:9000/\n',
};

test('credentials come from the variables, or else from the profile', () => {
  const variables = { AWS_ACCESS_KEY_ID: 'V\n', AWS_SECRET_ACCESS_KEY: "'v'" };
  const found = [variables, {}, { AWS_PROFILE: 'prod' }].map((set) => awsCredentials(sources(set, FILES)));
  expect(found).toEqual([
    { accessKeyId: 'V', secretAccessKey: 'v' },
    { accessKeyId: 'D', secretAccessKey: 'd/+=' },
    { accessKeyId: 'P', secretAccessKey: 'p', sessionToken: 't' },
  ]);
});

test('without them there is no other source', () => {
  expect(() => awsCredentials(sources({ AWS_PROFILE: 'other' }, FILES))).toThrow(
    'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or put them in profile "other" of /home/a/.aws/credentials',
  );
});

test.each([
  ['b', {}, {}, 'https://b.s3.us-east-1.amazonaws.com/'],
  ['b', {}, FILES, 'https://b.s3.eu-west-1.amazonaws.com/'],
  ['b.c', { AWS_REGION: 'cn-north-1' }, FILES, 'https://s3.cn-north-1.amazonaws.com.cn/b.c/'],
  ['b', { AWS_PROFILE: 'prod' }, FILES, 'http://127.0.0.1:9000/b/'],
  [
    'b',
    { AWS_ENDPOINT_URL: 'http://127.0.0.1:1', AWS_ENDPOINT_URL_S3: 'http://127.0.0.1:2' },
    {},
    'http://127.0.0.1:2/b/',
  ],
])('the URL of bucket %s with %j', (bucket, environment, files, url) => {
  expect(bucketAddress(bucket, sources(environment, files)).url).toBe(url);
});

test('an endpoint without a scheme, and a region that is not a name, are rejected', () => {
  expect(() => bucketAddress('b', sources({ AWS_ENDPOINT_URL: '127.0.0.1:9000' }))).toThrow('must have the form');
  expect(() => bucketAddress('b', sources({ AWS_REGION: 'EU (Ireland)' }))).toThrow('is not the name of a region');
});
