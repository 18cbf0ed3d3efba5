import { expect, test } from 'vitest';
import { bucketFor } from '../../src/cluster/schedule-file.ts';

const KEY = { AWS_ACCESS_KEY_ID: 'saved', AWS_SECRET_ACCESS_KEY: 'secret' };
const SAVED = {
  ...KEY,
  AWS_ENDPOINT_URL_S3: 'https://lost.example',
  https_proxy: 'http://lost.example',
  AWS_REGION: 'eu-west-1',
  AWS_VAULT_FILE_PASSPHRASE: 'private',
};

test("with an access key, only the operator's documented variables count", () => {
  const own = { AWS_ACCESS_KEY_ID: 'own', AWS_SECRET_ACCESS_KEY: 'other', no_proxy: 'example' };
  expect(bucketFor({ ...own, AWS_VAULT_FILE_PASSPHRASE: 'private', AWS_PROFILE: 'work' }, SAVED)).toEqual(
    own,
  );
});

test("without one, the operator's settings win over the saved ones, under any of their names", () => {
  const own = { AWS_ENDPOINT_URL: 'https://here.example', HTTPS_PROXY: '' };
  expect(bucketFor({ ...own, AWS_SESSION_TOKEN: 'of another key' }, SAVED)).toEqual({
    ...KEY,
    ...own,
    AWS_REGION: 'eu-west-1',
  });
});
