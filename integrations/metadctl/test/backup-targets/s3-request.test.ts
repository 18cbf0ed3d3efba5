import type { IncomingMessage } from 'node:http';
import { expect, test } from 'vitest';
import { S3Refusal } from '../../src/backup-targets/s3-request.ts';

test.for([
  [{}, 'set AWS_REGION to the region of the bucket'],
  [{ 'x-amz-bucket-region': 'af-south-1' }, 'set AWS_REGION=af-south-1'],
] as const)('a bucket in an opt-in region gets advice, with the headers %j', ([headers, advice]) => {
  const response = { statusCode: 400, headers } as IncomingMessage;
  const document = '<Error><Code>IllegalLocationConstraintException</Code></Error>';
  expect(new S3Refusal('cannot list', response, document).message).toContain(advice);
});
