import { z } from 'zod';

// The Kubernetes API, as far as the stand-ins for the kubelet and the DNS use it.

export const API_SERVER = 'https://127.0.0.1:6443';
export const TOKEN = 'admin-of-the-test';
export const NODE = 'node-1';
/** Only pods of this namespace run. */
export const NAMESPACE = 'metad';
/** With this annotation, a pod behaves as if its machine had died. */
export const DEAD = 'test/dead';
/** Pods reach their node and its DNS server here. */
export const GATEWAY = '10.244.0.1';

/** The socket file of a bucket, in the cluster's folder. A job's pod reaches it on its loopback. */
export const BUCKET_SOCKET = 'bucket.sock';

const STRINGS = z.record(z.string(), z.string());

const PROBE = z.strictObject({
  httpGet: z.strictObject({ path: z.string(), port: z.string(), scheme: z.string() }).optional(),
  tcpSocket: z.strictObject({ port: z.string() }).optional(),
  initialDelaySeconds: z.number().default(0),
  periodSeconds: z.number(),
  timeoutSeconds: z.number(),
  successThreshold: z.literal(1),
  failureThreshold: z.number(),
});
export type Probe = z.infer<typeof PROBE>;

/** Strict, so that the chart can't use a field that the stand-in ignores, such as a hook that runs a command. */
const CONTAINER = z.strictObject({
  name: z.string(),
  image: z.string(),
  command: z.array(z.string()).optional(),
  args: z.array(z.string()).default([]),
  env: z.array(
    z.strictObject({
      name: z.string(),
      value: z.string().default(''),
      valueFrom: z
        .strictObject({
          fieldRef: z.object({ fieldPath: z.string() }).optional(),
          secretKeyRef: z
            .strictObject({ name: z.string(), key: z.string(), optional: z.literal(true) })
            .optional(),
        })
        .optional(),
    }),
  ),
  ports: z.array(z.object({ name: z.string(), containerPort: z.number() })).default([]),
  volumeMounts: z.array(
    z.strictObject({ name: z.string(), mountPath: z.string(), readOnly: z.boolean().default(false) }),
  ),
  securityContext: z.strictObject({
    allowPrivilegeEscalation: z.literal(false),
    readOnlyRootFilesystem: z.literal(true),
    capabilities: z.strictObject({ drop: z.tuple([z.literal('ALL')]) }),
  }),
  lifecycle: z
    .strictObject({ preStop: z.strictObject({ sleep: z.strictObject({ seconds: z.number() }) }) })
    .optional(),
  startupProbe: PROBE.optional(),
  livenessProbe: PROBE.optional(),
  readinessProbe: PROBE.optional(),
  // These have no effect here.
  resources: z.unknown(),
  imagePullPolicy: z.unknown(),
  terminationMessagePath: z.unknown(),
  terminationMessagePolicy: z.unknown(),
});

export const POD = z.object({
  metadata: z.object({
    name: z.string(),
    namespace: z.string(),
    uid: z.string(),
    labels: STRINGS,
    annotations: STRINGS.default({}),
    deletionGracePeriodSeconds: z.number().optional(),
  }),
  spec: z.object({
    nodeName: z.string().optional(),
    restartPolicy: z.enum(['Always', 'Never']),
    initContainers: z.never().optional(),
    containers: z.tuple([CONTAINER]),
    securityContext: z.object({ runAsUser: z.number(), runAsGroup: z.number(), fsGroup: z.number() }),
    volumes: z.array(
      z.strictObject({
        name: z.string(),
        emptyDir: z.strictObject({}).optional(),
        secret: z.strictObject({ secretName: z.string(), defaultMode: z.number() }).optional(),
        persistentVolumeClaim: z.strictObject({ claimName: z.string() }).optional(),
      }),
    ),
  }),
});
export type Pod = z.infer<typeof POD>;

export const SECRET = z.object({ data: STRINGS });
export const CLAIM = z.object({
  metadata: z.object({ uid: z.string(), deletionTimestamp: z.never().optional() }),
});

export const ENDPOINT_SLICE = z.object({
  metadata: z.object({ namespace: z.string(), labels: STRINGS }),
  endpoints: z
    .array(
      z.object({
        addresses: z.tuple([z.string()]),
        hostname: z.string().optional(),
        conditions: z.object({ ready: z.boolean() }),
      }),
    )
    .nullable(),
});

/** Rejects unless the request succeeds. */
export async function call(method: string, path: string, body?: object): Promise<unknown> {
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const response = await fetch(API_SERVER + path, {
    method,
    headers: { Authorization: `Bearer ${TOKEN}`, 'Content-Type': type },
    body: body === undefined ? null : JSON.stringify(body),
  });
  if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
  return response.json();
}

export async function list<T>(path: string, item: z.ZodType<T>): Promise<T[]> {
  return z.object({ items: z.array(item) }).parse(await call('GET', path)).items;
}
