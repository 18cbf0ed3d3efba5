import type { Cluster } from '../../harness/cluster.ts';

/** All that an invited learner must not change on these voters. */
export async function stateOfVoters(cluster: Cluster, ids: readonly number[]) {
  await cluster.converged(ids);
  return await Promise.all(
    ids.map(async (id) => {
      const { Ok } = await cluster.metrics(id);
      return {
        state: Ok.state,
        term: Ok.current_term,
        vote: Ok.vote,
        leader: Ok.current_leader,
        membership: Ok.membership_config,
        logEnd: Ok.last_log_index ?? 0,
        level: Ok.feature_level,
        version: await cluster.version(id),
        ready: (await cluster.manage(id, 'GET', '/ready')).status,
        errors: cluster.process(id).log.match(/^\{"level":"(error|fatal)".*|.*quarantin.*/gm),
      };
    }),
  );
}
