import { expect, test } from 'vitest';
import { enrollmentAdvice } from '../../src/client/not-enrolled.ts';

test('a node of release 0.7.0 sends no code, so its words count', () => {
  const problem = 'not enrolled: a host has its UUID';
  const remedy = "change a clone's, or for a new MAC: metadctl host bind db 52:54:00:00:00:01@lan";
  expect(enrollmentAdvice({ reason: `${problem}; ${remedy}` })).toEqual({
    problem,
    remedy,
  });
});

test.for(['ofLaterRelease', 'constructor'])("the unknown code %s is shown in the node's words", (cause) => {
  const advice = enrollmentAdvice({ notEnrolled: { cause }, reason: 'not enrolled: it is new; wait' });
  expect(advice).toEqual({ problem: 'not enrolled: it is new', remedy: 'wait' });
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
