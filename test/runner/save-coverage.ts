import { takeCoverage } from 'node:v8';
import { afterAll } from 'vitest';

// Node.js saves coverage when a process exits, but Vitest terminates its workers with a signal.
afterAll(() => takeCoverage());
