/**
 * Implements {@linkcode Tracing} with the OpenTelemetry API, which Deno provides when `OTEL_DENO=true`.
 *
 * @module
 */
import type { Context, Span as ApiSpan } from "@opentelemetry/api";
import { messageOf } from "../util/text.ts";
import { noTracing, type OpenSpan, type Span, type SpanAttributes, type Tracing } from "./tracing.ts";

/** The global key under which an OpenTelemetry implementation registers itself. */
const REGISTERED = Symbol.for("opentelemetry.js.api.1");

/** Maximum length of an attribute value, in characters. */
const MAX_ATTRIBUTE_LENGTH = 1_024;

/** Loads OpenTelemetry if it is enabled for this process. Otherwise returns {@linkcode noTracing}. */
export async function loadTracing(version: string): Promise<Tracing> {
  if (!(REGISTERED in globalThis)) return noTracing;
  const { context, SpanKind, SpanStatusCode, trace } = await import("@opentelemetry/api");
  const tracer = trace.getTracer("externaldatabase-operator", version);

  const wrap = (span: ApiSpan): Span => ({
    set: (attributes) => void span.setAttributes(toApiAttributes(attributes)),
  });
  const failed = (span: ApiSpan, error: unknown) =>
    span.setStatus({ code: SpanStatusCode.ERROR, message: messageOf(error).slice(0, MAX_ATTRIBUTE_LENGTH) });
  const inside = <T>(parent: Context, span: ApiSpan, work: () => T): T =>
    context.with(trace.setSpan(parent, span), work);

  return {
    enabled: true,
    async span(name, { attributes, client = false, requireParent: inner = false }, work) {
      const parent = context.active();
      if (inner && trace.getSpan(parent) === undefined) return await noTracing.span(name, {}, work);
      const span = tracer.startSpan(name, {
        kind: client ? SpanKind.CLIENT : SpanKind.INTERNAL,
        attributes: toApiAttributes(attributes?.() ?? {}),
      }, parent);
      try {
        return await inside(parent, span, () => work(wrap(span)));
      } catch (error) {
        failed(span, error);
        throw error;
      } finally {
        span.end();
      }
    },
    open(name, attributes): OpenSpan {
      const parent = context.active();
      const span = tracer.startSpan(name, { root: true, attributes: toApiAttributes(attributes) }, parent);
      return {
        ...wrap(span),
        within: (work) => inside(parent, span, work),
        end: () => span.end(),
      };
    },
    bind(work) {
      const now = context.active();
      return () => context.with(now, work);
    },
    ids() {
      const ids = trace.getSpan(context.active())?.spanContext();
      return ids && { traceId: ids.traceId, spanId: ids.spanId };
    },
  };
}

function toApiAttributes(attributes: SpanAttributes): Record<string, string | number | boolean> {
  const result: Record<string, string | number | boolean> = {};
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== undefined) {
      result[name] = typeof value === "string" ? value.slice(0, MAX_ATTRIBUTE_LENGTH) : value;
    }
  }
  return result;
}
