import { describe } from 'vitest';
import { testNoCloudReboots } from './reboots.ts';

describe('a NoCloud VM with Debian bookworm', () => testNoCloudReboots('bookworm'));
