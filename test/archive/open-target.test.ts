/** Locations as people type them. A mistyped one must not become a local directory that nobody looks for. */

import { expect, test } from 'vitest';
import { openTarget } from '../../src/archive/index.ts';

const sources = { environment: {}, readFile: (): string => '' };

test.each([
  ['s3:bucket/prod', 's3://bucket/prefix'],
  ['s3//bucket/prod', 's3://bucket/prefix'],
  ['s3:/bucket/prod', 's3://bucket/prefix'],
  ['S3:\\\\bucket\\prod', 's3://bucket/prefix'],
  ['arn:aws:s3:::bucket/prod', 's3://bucket/prefix'],
  ['~/backups', 'no shell has expanded the ~'],
  ['~', 'no shell has expanded the ~'],
])('%j is rejected', (location, message) => {
  expect(() => openTarget(location, sources)).toThrow(message);
});

test.each(['s3', 's3/prod', './s3:prod', './~/backups', 'backups~', 'C:/backups'])('%j is a directory', (location) => {
  expect(openTarget(location, sources).location).toBe(location);
});
