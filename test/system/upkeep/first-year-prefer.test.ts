import { describe } from 'vitest';
import { WITH_SEAWEED } from '../seaweed.ts';
import { tellFirstYear } from './first-year.ts';

describe("the first year, with a learner in the gateway's file", WITH_SEAWEED, () => tellFirstYear('file'));
