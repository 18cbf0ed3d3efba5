import { describe } from 'vitest';
import { testBoots } from './cloud-init-boots.ts';

describe('Debian bookworm', () => testBoots('bookworm'));
