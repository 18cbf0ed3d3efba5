import { expect, test } from 'vitest';
import { enrollmentAdvice } from '../../../src/client/vm/not-enrolled.ts';

test.for(['ofLaterRelease', 'constructor'])("the unknown code %s is shown in the node's words", (cause) => {
  const advice = enrollmentAdvice({ notEnrolled: { cause }, reason: 'not enrolled: it is new; wait' });
  expect(advice).toEqual({ problem: 'not enrolled: it is new; wait', remedy: undefined });
});

test('the words of a fact decide nothing', () => {
  const notEnrolled = { cause: 'writeFailed', message: 'no; metadctl host bind' };
  expect(enrollmentAdvice({ notEnrolled, reason: null })).toMatchObject({
    remedy: undefined,
  });
});

test.for([null, 'no host has this MAC address'])('the reason %j is not about enrollment', (reason) => {
  expect(enrollmentAdvice({ reason })).toBeNull();
});
