import { describe } from 'vitest';
import { NEEDS_CHROMIUM } from './chromium.ts';
import { accessFlows } from './flows/access.ts';
import { changeFlows } from './flows/changes.ts';
import { clusterFlows } from './flows/cluster.ts';
import { dataFlows } from './flows/data.ts';
import { guestFlows } from './flows/guests.ts';
import { historyFlows } from './flows/history.ts';
import { hostListFlows } from './flows/host-list.ts';
import { hostFlows } from './flows/hosts.ts';
import { networkFlows } from './flows/networks.ts';
import { profileFlows } from './flows/profiles.ts';
import { ruleFlows } from './flows/rules.ts';
import { useStage } from './stage.ts';

// One test file runs them all, because a browser and a cluster take longer to start than most flows take to run.

describe('the console', NEEDS_CHROMIUM, () => {
  const stage = useStage();
  accessFlows(stage);
  clusterFlows(stage);
  guestFlows(stage);
  hostListFlows(stage);
  hostFlows(stage);
  profileFlows(stage);
  ruleFlows(stage);
  networkFlows(stage);
  dataFlows(stage);
  changeFlows(stage);
  historyFlows(stage);
});
