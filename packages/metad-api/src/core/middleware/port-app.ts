import { OpenAPIHono } from '@hono/zod-openapi';
import { HTTPException } from 'hono/http-exception';
import { INTERNAL_ERROR, NOT_FOUND, problemOfError } from '../http/problem.ts';
import { splitTarget } from '../http/target.ts';
import type { PortApp, PortEnv, PortOptions } from '../routing/context.ts';
import { Endpoints } from '../routing/endpoints.ts';
import { invalidDocument, invalidParameter } from '../routing/invalid.ts';
import { openApiRoute } from '../routing/openapi.ts';
import { respond } from '../routing/respond.ts';
import { targetOf } from '../routing/web-request-adapter.ts';
import { admit } from './admit.ts';
import { observe } from './observe.ts';

/**
 * Creates a Hono app with the middleware of the manage and the cluster port. `observe` sets up the request and reports
 * it to the metrics and logs. `admit` checks the sender and the target, and reads the body. Add routes and middleware
 * as to any other Hono app. A route without a declared `security` needs the scope `admin`.
 *
 * @example
 * const app = createPortApp(options);
 * app.get('/v1/me', (c) => c.json({ name: c.var.identity.name }));
 * createServer(nodeListener(app, options.observer));
 */
export function createPortApp(options: PortOptions): PortApp {
  const app = new OpenAPIHono<PortEnv>({
    getPath: (request, context?: { env?: PortEnv['Bindings'] | undefined }) =>
      routingPath(context?.env?.http?.target ?? targetOf(request)),
    defaultHook(result, c) {
      if (result.success) return undefined;
      const { target, error, data = {} } = result as typeof result & { data?: Record<string, unknown> };
      return respond(c, target === 'json' ? invalidDocument(error) : invalidParameter(error, data));
    },
  });
  const endpoints = new Endpoints(app);
  app.use(observe(options, endpoints), admit(endpoints));
  app.notFound((c) => respond(c, c.get('endpoint').miss ?? NOT_FOUND));
  app.onError((error, c) => {
    if (error instanceof HTTPException) return error.getResponse();
    // If `observe` itself has failed, `nodeListener` reports the error.
    if (c.get('exchange') === undefined) throw error;
    c.get('exchange').fail(error);
    // A 503 says that the request had no effect, which is not certain for a write.
    return respond(c, ['GET', 'HEAD'].includes(c.req.method) ? problemOfError(error) : INTERNAL_ERROR);
  });
  openApiRoute(app, options);
  return app;
}

/** Routes by the canonical path, in which `%2F` is a slash. Hono decodes parameters once more, so `%` stays escaped. */
function routingPath(target: string): string {
  const split = splitTarget(target);
  return (split.type === 'ok' ? split.value.path : target.replace(/[?].*$/s, '')).replaceAll('%', '%25');
}
