// Draws the last hour with uPlot.

import { byId, fill, note } from "./dom.js";
import { clock, duration, plural, rounded } from "./format.js";
import { state } from "./stream.js";

/** @typedef {{label: string, colour: string, of: (sample: Sample) => number | null}} Line */

/** @param {string} name of a colour in the style sheet */
const themed = (name) => () => getComputedStyle(document.body).getPropertyValue(`--${name}`);

/** @param {Sample | undefined} sample */
const moment = (sample) => (sample ? `${clock(1000 * sample.time_s)}, on ${plural(sample.nodes, "node")}` : "–");

/**
 * Returns the function that draws a chart.
 * @param {string} id of its element
 * @param {(value: number) => string} format
 * @param {Line[]} lines
 */
function chart(id, format, lines) {
  const parent = byId(id);
  const size = () => ({ width: parent.clientWidth, height: 170 });
  const axis = { stroke: themed("quiet"), grid: { stroke: themed("line"), width: 1 }, ticks: { show: false } };
  /** @type {import("uplot") | undefined} */
  let plot;
  /** @type {Sample[] | undefined} */
  let drawn;

  function create() {
    fill(parent);
    return new uPlot({
      ...size(),
      padding: [12, 30, 0, 0], // the last time fits beside the plot
      legend: { markers: { width: 0, fill: (_, series) => `var(--${lines[series - 1]?.colour})` } },
      cursor: { sync: { key: "overview" }, y: false, drag: { x: false } },
      scales: { y: { range: (_, __, max) => [0, max * 1.1 || 1] } },
      axes: [
        { ...axis, size: 28, space: 80, values: (_, times, __, ___, step) => times.map((t) => new Date(t * 1000).toTimeString().slice(0, step < 60 ? 8 : 5)) },
        { ...axis, size: 56, values: (_, values) => values.map(format) },
      ],
      series: [
        { label: "At", value: (_, __, ___, index) => moment(drawn?.at(index ?? -1)) },
        ...lines.map((line) => ({
          label: line.label, stroke: themed(line.colour), width: 1.75, points: { size: 4 },
          /** @type {(plot: unknown, value: number | null, series: number, index: number | null) => string} */
          value: (_, __, ___, index) => {
            const sample = drawn?.at(index ?? -1);
            const value = sample && line.of(sample);
            return typeof value === "number" ? format(value) : "–";
          },
        })),
      ],
    }, [[]], parent);
  }

  new ResizeObserver(() => parent.clientWidth > 0 && plot?.setSize(size())).observe(parent);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => plot?.redraw(false, true));
  return () => {
    if (!plot && state.samples.length < 2) return fill(parent, note(state.refused.samples ?? "The first figures come within twenty seconds."));
    if (drawn === state.samples) return;
    drawn = state.samples;
    plot ??= create();
    plot.setData([drawn.map((s) => s.time_s), ...lines.map((line) => state.samples.map(line.of))]);
  };
}

const charts = [
  chart("chart-ops", rounded, [{ label: "Operations", colour: "accent", of: (s) => s.ops }]),
  chart("chart-latency", duration, [["p50", "good"], ["p99", "accent"], ["p99.9", "warn"]].map(
    ([label, colour], i) => ({ label, colour, of: (s) => s.ms?.[i] ?? null }))),
  chart("chart-errors", rounded, [{ label: "Errors", colour: "bad", of: (s) => s.errors }]),
];

export const drawCharts = () => charts.forEach((draw) => draw());
