/**
 * Converts periodic scrapes into input series for `promtool test rules`.
 *
 * @module
 */

/** A series with one value per scrape. `_` marks a missing sample. */
export interface Series {
  readonly series: string;
  readonly values: string;
}

/** Collects the scrapes of one scenario. */
export class Scrapes {
  readonly #values = new Map<string, string[]>();
  #ticks = 0;

  /** `startedAt` (Unix seconds) is subtracted from timestamps, because promtool's clock starts at zero. */
  constructor(private readonly startedAt: number, private readonly wanted: ReadonlySet<string>) {}

  /** Records one scrape of every instance. `texts` is keyed by instance name. */
  add(texts: Readonly<Record<string, string>>): void {
    for (const [instance, text] of Object.entries(texts)) {
      for (const line of text.split("\n")) {
        const match = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)$/.exec(line);
        const [, name = "", labels = "", value = ""] = match ?? [];
        if (!match || !this.wanted.has(name)) continue;
        const all = [
          ...(labels ? [labels] : []),
          `instance="${instance}"`,
          'job="externaldatabase-operator"',
        ];
        const series = `${name}{${all.join(",")}}`;
        let values = this.#values.get(series);
        if (!values) this.#values.set(series, values = []);
        while (values.length < this.#ticks) values.push("_");
        values.push(name.endsWith("_timestamp_seconds") ? String(Number(value) - this.startedAt) : value);
      }
    }
    this.#ticks++;
  }

  series(): Series[] {
    return Array.from(this.#values, ([series, values]) => ({ series, values: values.join(" ") }));
  }
}
