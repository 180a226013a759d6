/**
 * Requests that go through most of what a kube-apiserver needs from its store, one after the other. On every store they
 * must get the same responses, but for what is drawn or counted: ids, times, revisions.
 */

import type { ApiResponse, ApiServer, KubeObject } from './api-server.ts';

const MAPS = '/api/v1/namespaces/exchanges/configmaps';
const PAGE = 7;

export async function exchanges(server: ApiServer): Promise<readonly string[]> {
  const said: string[] = [];
  const sendRequest = async (method: string, path: string, body?: KubeObject): Promise<ApiResponse> => {
    const response = await server.call(method, path, body);
    said.push(`${method} ${path.replaceAll(/(continue|resourceVersion)=[^&]+/g, '$1=…')}: ${comparable(response)}`);
    return response;
  };
  await sendRequest('POST', '/api/v1/namespaces', { metadata: { name: 'exchanges' } });
  for (let i = 0; i < 30; i++) {
    await sendRequest('POST', MAPS, {
      metadata: { name: `map-${i}`, labels: { odd: String(i % 2) } },
      data: { i: String(i) },
    });
  }
  await sendRequest('POST', MAPS, { metadata: { name: 'map-1' } });
  const { body: first } = await sendRequest('GET', `${MAPS}/map-1`);
  await sendRequest('PUT', `${MAPS}/map-1`, { ...first, data: { i: 'changed' } });
  await sendRequest('PUT', `${MAPS}/map-1`, { ...first, data: { i: 'too late' } });
  await sendRequest('PUT', `${MAPS}/none`, { metadata: { name: 'none' } });
  await sendRequest('DELETE', `${MAPS}/map-2`);
  await sendRequest('DELETE', `${MAPS}/map-2`);
  await sendRequest('GET', `${MAPS}?labelSelector=odd%3D1`);
  for (let more: string | undefined = ''; more !== undefined; ) {
    const { body }: ApiResponse = await sendRequest(
      'GET',
      `${MAPS}?limit=${PAGE}${more === '' ? '' : `&continue=${more}`}`,
    );
    more = body.metadata?.continue;
  }
  const at = first.metadata?.resourceVersion ?? '';
  await sendRequest('GET', `${MAPS}?resourceVersion=${at}&resourceVersionMatch=Exact`);
  await sendRequest('GET', `${MAPS}?resourceVersion=${at}&resourceVersionMatch=NotOlderThan`);
  await sendRequest('GET', `${MAPS}?resourceVersion=0`);
  await sendRequest('POST', '/api/v1/namespaces/exchanges/events', {
    metadata: { name: 'under-a-lease' },
    involvedObject: { namespace: 'exchanges' },
  });
  await sendRequest('POST', '/api/v1/namespaces/exchanges/services', {
    metadata: { name: 'service' },
    spec: { clusterIP: '10.0.0.77', ports: [{ port: 80 }] },
  });
  await sendRequest('DELETE', MAPS);
  await sendRequest('GET', MAPS);
  return said;
}

/** Without what no two servers say alike. */
function comparable({ status, body }: ApiResponse): string {
  const drawn = new Set(['uid', 'resourceVersion', 'creationTimestamp', 'time', 'continue']);
  return `${status} ${JSON.stringify(body, (name, value: unknown) => (drawn.has(name) ? '…' : value))}`;
}
