import { describe } from 'vitest';
import { testGuideReboots } from './reboots.ts';

describe("the guide's VM with Debian bookworm", () => testGuideReboots('bookworm'));
