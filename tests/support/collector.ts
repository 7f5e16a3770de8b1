/** An OpenTelemetry collector for operator processes. @module */

/** Serves OTLP over HTTP. A process started with `env` sends its telemetry to `received`, keyed by URL path. */
export function serveCollector() {
  const received: Record<string, string[]> = {};
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
    const body = await request.text();
    (received[new URL(request.url).pathname] ??= []).push(body);
    return Response.json({});
  });
  const env = {
    OTEL_DENO: "true",
    OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${server.addr.port}`,
    OTEL_BSP_SCHEDULE_DELAY: "200",
  };
  return { received, env, [Symbol.asyncDispose]: () => server.shutdown() };
}
