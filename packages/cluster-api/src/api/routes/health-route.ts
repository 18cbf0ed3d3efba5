import { healthRoute, type Route, unavailable } from '@metad/metad-api';
import { stuckThreads } from '../../base/process/vitals.ts';

/** `/health` of the cluster port. It also speaks for the HTTP thread, whose own ports are silent while it is stuck. */
export function clusterHealthRoute(): Route {
  const up = healthRoute();
  return {
    ...up,
    answers: { ...up.answers, 503: { description: 'A thread of the process is stuck' } },
    answer(request, bodies) {
      const [stuck] = stuckThreads();
      if (stuck === undefined) return up.answer(request, bodies);
      return unavailable(`the ${stuck} thread is stuck: restart this node`);
    },
  };
}
