/**
 * The tracing interface. `opentelemetry.ts` implements it.
 *
 * @module
 */
import type { LogFields } from "./log.ts";

/** Span attributes. They must never contain a password, a token or a request header. */
export type SpanAttributes = Readonly<Record<string, string | number | boolean | undefined>>;

/** An active span. */
export interface Span {
  set(attributes: SpanAttributes): void;
}

/** A span that the caller must end. */
export interface OpenSpan extends Span {
  /** Runs `work` with this span as the current span. */
  within<T>(work: () => T): T;
  end(): void;
}

/** Options for {@linkcode Tracing.span}. */
export interface SpanOptions {
  /** Returns the initial attributes. Called only when tracing is enabled. */
  readonly attributes?: () => SpanAttributes;
  /** Marks the span as a request to another system. */
  readonly client?: boolean;
  /** Creates the span only if there is a parent span. */
  readonly requireParent?: boolean;
}

/** Creates spans. */
export interface Tracing {
  readonly enabled: boolean;
  /** Runs `work` in a child of the current span. An error is recorded on the span and rethrown. */
  span<T>(name: string, options: SpanOptions, work: (span: Span) => Promise<T>): Promise<T>;
  /** Starts a root span, which the caller must end. */
  open(name: string, attributes: SpanAttributes): OpenSpan;
  /** Binds `work` to the current span, so that it runs in that span when it is called later. */
  bind<T>(work: () => T): () => T;
  /** Returns the trace and span IDs as log fields, or undefined outside a span. */
  ids(): LogFields | undefined;
}

const noSpan: OpenSpan = { set: () => {}, within: (work) => work(), end: () => {} };

/** A {@linkcode Tracing} implementation that records nothing. */
export const noTracing: Tracing = {
  enabled: false,
  span: (_name, _options, work) => work(noSpan),
  open: () => noSpan,
  bind: (work) => work,
  ids: () => undefined,
};
