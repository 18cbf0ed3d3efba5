import { getRequestListener } from '@hono/node-server';

/**
 * The `Response` of @hono/node-server, which is faster than the standard class and keeps the case of header names. The
 * adapter offers it only by replacing the global classes, which belong to the surrounding program.
 */
export const LightResponse: typeof Response = takeLightResponse();

function takeLightResponse(): typeof Response {
  const standard = Object.getOwnPropertyDescriptors(globalThis);
  getRequestListener(() => undefined);
  const light = Response;
  Object.defineProperties(globalThis, { Request: standard.Request, Response: standard.Response });
  return light;
}
