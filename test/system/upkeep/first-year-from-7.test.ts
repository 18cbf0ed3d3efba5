import { describe } from 'vitest';
import { WITH_SEAWEED } from '../seaweed.ts';
import { tellFirstYear } from './first-year.ts';

describe('the first year, from 0.7.0', WITH_SEAWEED, () => tellFirstYear('0.7.0'));
