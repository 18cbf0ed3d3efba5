import { describe } from 'vitest';
import { WITH_SEAWEED } from '../seaweed.ts';
import { tellFirstYear } from './first-year.ts';

describe('the first year, with an assigned learner', WITH_SEAWEED, () => tellFirstYear('assignment'));
