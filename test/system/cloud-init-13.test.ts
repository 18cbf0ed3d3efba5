import { describe } from 'vitest';
import { testBoots } from './cloud-init-boots.ts';

describe('Debian trixie', () => testBoots('trixie'));
