import { OpenAPIHono } from '@hono/zod-openapi';
import { NOT_FOUND } from '../http/problem.ts';
import { splitTarget } from '../http/target.ts';
import type { PortApp, PortEnv, PortOptions } from '../routing/context.ts';
import { Endpoints } from '../routing/endpoints.ts';
import { invalidDocument, invalidParameter } from '../routing/invalid.ts';
import { openApiRoute } from '../routing/openapi.ts';
import { respond } from '../routing/respond.ts';
import { targetOf } from '../routing/web-request-adapter.ts';
import { respondToError, serve } from './serve.ts';

/**
 * Creates a Hono app with the middleware of the manage and the cluster port, `serve`. Add routes and middleware as to any
 * other Hono app. A route without a declared `security` needs the scope `admin`.
 *
 * @example
 * const app = createPortApp(options);
 * app.get('/v1/me', (c) => c.json({ name: c.var.identity.name }));
 * createServer(nodeListener(app, options.observer));
 */
export function createPortApp(options: PortOptions): PortApp {
  const app = new OpenAPIHono<PortEnv>({
    getPath: (request, context?: { env?: PortEnv['Bindings'] | undefined }) =>
      routingPath(context?.env?.http?.target ?? targetOf(request), context?.env?.target),
    defaultHook(result, c) {
      if (result.success) return undefined;
      const { target, error, data = {} } = result as typeof result & { data?: Record<string, unknown> };
      return respond(c, target === 'json' ? invalidDocument(error) : invalidParameter(error, data));
    },
  });
  app.use(serve(options, new Endpoints(app)));
  app.notFound((c) => respond(c, c.get('endpoint').miss ?? NOT_FOUND));
  app.onError(respondToError);
  openApiRoute(app, options);
  return app;
}

/** Routes by the canonical path, in which `%2F` is a slash. Hono decodes parameters once more, so `%` stays escaped. */
function routingPath(target: string, split = splitTarget(target)): string {
  return (split.type === 'ok' ? split.value.path : target.replace(/[?].*$/s, '')).replaceAll('%', '%25');
}
