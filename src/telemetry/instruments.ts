/**
 * Helpers that register Prometheus metrics, limit label cardinality and sanitize values.
 *
 * @module
 */
import { Counter, Gauge, Histogram, type Registry } from "@prometheus-io/client";

/** Describes a metric for the reference documentation. */
export interface MetricDescription {
  readonly name: string;
  readonly type: "counter" | "gauge" | "histogram";
  readonly labels: readonly string[];
  readonly help: string;
}

/** Maximum number of distinct values per label. Further values are reported as `other`. */
export const MAX_LABEL_VALUES = 64;

/** Creates metrics in one registry and records their descriptions for the reference documentation. */
export class Instruments {
  readonly #descriptions: MetricDescription[] = [];

  constructor(private readonly registry: Registry) {}

  get descriptions(): readonly MetricDescription[] {
    return this.#descriptions.toSorted((a, b) => a.name < b.name ? -1 : 1);
  }

  /** Registers a counter. Its name must end in `_total`. */
  counter<L extends string>(name: string, help: string, ...labelNames: L[]): Counter<L> {
    this.#descriptions.push({ name, help, labels: labelNames, type: "counter" });
    return new Counter<L>({ name, help, labelNames, registers: [this.registry] });
  }

  gauge<L extends string>(name: string, help: string, ...labelNames: L[]): Gauge<L> {
    this.#descriptions.push({ name, help, labels: labelNames, type: "gauge" });
    return new Gauge<L>({ name, help, labelNames, registers: [this.registry] });
  }

  histogram<L extends string>(
    name: string,
    help: string,
    buckets: readonly number[],
    ...labelNames: L[]
  ): Histogram<L> {
    this.#descriptions.push({ name, help, labels: labelNames, type: "histogram" });
    return new Histogram<L>({ name, help, labelNames, buckets: [...buckets], registers: [this.registry] });
  }

  /** Registers an unlabeled metric that calls `value` on every scrape. A name that ends in `_total` is a counter. */
  collected(name: string, help: string, value: () => number): void {
    const metric = name.endsWith("_total") ? this.counter(name, help) : this.gauge(name, help);
    Object.assign(metric, {
      collect() {
        metric.reset();
        metric.inc(finite(value()));
      },
    });
  }
}

/** Replaces negative and non-finite values with 0, because the library throws on them. */
export function finite(value: number): number {
  return Number.isFinite(value) ? Math.max(0, value) : 0;
}

/**
 * Returns a function that keeps the first {@linkcode MAX_LABEL_VALUES} values of each label and maps the rest
 * to `other`.
 */
export function labelCap(): (label: string, value: string) => string {
  const seen = new Map<string, Set<string>>();
  return (label, value) => {
    let values = seen.get(label);
    if (!values) seen.set(label, values = new Set());
    if (values.has(value)) return value;
    if (values.size >= MAX_LABEL_VALUES) return "other";
    values.add(value);
    return value;
  };
}
