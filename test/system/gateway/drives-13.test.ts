import { describe } from 'vitest';
import { testDrives } from './drives.ts';

describe('a VM with a cloud-init drive and Debian trixie', () => testDrives('trixie'));
