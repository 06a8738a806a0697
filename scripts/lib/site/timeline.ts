/** Draws a timeline of steps: when each ran, what it interrupted, and the longest interruption that it was allowed. */
import {
  svgRoundedBox,
  responsiveDiagram,
  svgText,
  svgLine,
  maxUnscrolledDiagramWidthPx,
  phoneDiagramWidthPx,
  type SvgDrawing,
} from './svg.ts'
import { html, type Markup } from './markup.ts'

/** All times are in seconds. */
export interface TimelineStep {
  /** For example "3 tinc.cluster". */
  readonly name: string
  readonly hosts: string
  /** Relative to the start of the rollout. Null for a plan. */
  readonly span: { readonly from: number; readonly to: number } | null
  /** For a plan, the sum of the longest possible interruptions of all earlier waves. */
  readonly offsetSeconds?: number
  /** The longest allowed interruption, or 0 if none is allowed. */
  readonly maxSeconds: number
  /** The measured interruptions, empty for a plan. `isFault` marks one that was too long or not expected at all. */
  readonly outages: readonly OutageBar[]
}

export interface OutageBar {
  readonly id: string
  readonly seconds: number
  readonly isFault: boolean
}

const nameColumn = { x: 0, width: 185 }
const hostColumn = { x: 190, width: 100 }
const timeColumn = { x: 300, width: 340 }
const noteColumn = { x: 900, width: maxUnscrolledDiagramWidthPx - 900 }
const lineHeight = 22
const barHeight = 14
/**
 * Height of the bar for a measured outage. It is drawn inside the taller bar for the allowed time, so that the end of
 * the allowed time stays visible if the outage is longer.
 */
const innerHeight = 6
const headerHeight = 44

/** Everything in the diagram also appears as text below it. */
export function rolloutTimelineSvg(title: string, steps: readonly TimelineStep[]): Markup {
  const description = 'The table below has the same information as text.'
  const labels = { name: 'time-line', title, description, isPicture: true } as const
  return responsiveDiagram(labels, drawWide(steps), drawForPhone(steps))
}

function hasMeasurements(steps: readonly TimelineStep[]): boolean {
  return steps.some(({ span }) => span !== null)
}

function downtimeHeading(steps: readonly TimelineStep[]): string {
  return hasMeasurements(steps) ? 'Downtime: measured and maximum' : 'Maximum downtime, wave by wave'
}

function longestDowntime(steps: readonly TimelineStep[]): number {
  const allowed = steps.map(({ offsetSeconds = 0, maxSeconds }) => offsetSeconds + maxSeconds)
  return Math.max(1, ...allowed, ...steps.flatMap(({ outages }) => outages).map(({ seconds }) => seconds))
}

/** Has only the downtime, with each step's bars below its name. */
function drawForPhone(steps: readonly TimelineStep[]): SvgDrawing {
  const width = phoneDiagramWidthPx
  const length = scale({ x: 1, width: width - 40 }, longestDowntime(steps))
  const rows: Markup[] = []
  let y = headerHeight
  for (const step of steps) {
    rows.push(svgLine(0, y, width, y, 'wire'), svgText(0, y + 18, `${step.name} on ${step.hosts}`, 'plain', width))
    y += lineHeight
    for (const { bars, note } of listInterruptions(step, length)) {
      rows.push(svgText(0, y + 13, note, 'small', width), bars(y + 16))
      y += step.maxSeconds === 0 && step.outages.length === 0 ? lineHeight : lineHeight + 18
    }
  }
  const heads = [svgText(0, 14, downtimeHeading(steps), 'small'), ticks(length, headerHeight)]
  return { width, height: y + 1, content: [...heads, ...rows] }
}

function drawWide(steps: readonly TimelineStep[]): SvgDrawing {
  const isMeasured = hasMeasurements(steps)
  const lengths = isMeasured ? { x: 665, width: 215 } : { x: timeColumn.x, width: noteColumn.x - timeColumn.x - 20 }
  const end = Math.max(1, ...steps.map(({ span }) => span?.to ?? 0))
  const time = scale(timeColumn, end)
  const length = scale(lengths, longestDowntime(steps))
  const rows: Markup[] = []
  let y = headerHeight
  for (const step of steps) {
    rows.push(svgLine(0, y, maxUnscrolledDiagramWidthPx, y, 'wire'), drawStep(step, y + 3, time))
    for (const { bars, note } of listInterruptions(step, length)) {
      rows.push(bars(y + 3), svgText(noteColumn.x, y + 18, note, 'small', noteColumn.width))
      y += lineHeight
    }
    y += 6
  }
  const heads = [
    svgText(nameColumn.x, 14, 'Step', 'small'),
    ...(isMeasured ? [svgText(timeColumn.x, 14, 'When', 'small'), ticks(time, y)] : []),
    svgText(lengths.x, 14, downtimeHeading(steps), 'small'),
    ticks(length, y),
  ]
  return { width: maxUnscrolledDiagramWidthPx, height: y + 1, content: [...heads, ...rows] }
}

/** Maps seconds to an x coordinate. */
interface Scale {
  readonly at: (seconds: number) => number
  readonly end: number
}

function scale({ x, width }: { readonly x: number; readonly width: number }, end: number): Scale {
  return { at: (seconds) => roundToTenths(x + (width * Math.min(Math.max(0, seconds), end)) / end), end }
}

/** Draws at most five ticks, at round numbers. */
function ticks({ at, end }: Scale, bottom: number): Markup {
  const minTickSpacing = end / 5
  const power = 10 ** Math.floor(Math.log10(minTickSpacing))
  const interval =
    [1, 2, 5, 10].map((factor) => factor * power).find((size) => size >= minTickSpacing) ?? minTickSpacing
  const marks = [0, 1, 2, 3, 4].map((index) => Number((index * interval).toPrecision(3))).filter((mark) => mark <= end)
  return html`${marks.map((mark) => html`${svgLine(at(mark), 38, at(mark), bottom, 'grid')}${svgText(at(mark), 33, `${mark} s`, 'small')}`)}`
}

function drawStep({ name, hosts, span }: TimelineStep, y: number, { at }: Scale): Markup {
  const nameLabel = svgText(nameColumn.x, y + 15, name, 'plain', nameColumn.width)
  const hostLabel = svgText(hostColumn.x, y + 15, hosts, 'small', hostColumn.width)
  if (span === null) return html`${nameLabel}${hostLabel}`
  const width = Math.max(2, roundToTenths(at(span.to) - at(span.from)))
  return html`${nameLabel}${hostLabel}${svgRoundedBox(at(span.from), y + 4, width, barHeight, 'span')}`
}

interface InterruptionRow {
  readonly note: string
  /** Draws the bars in a row that starts at `y`. */
  readonly bars: (y: number) => Markup
}

/** One row per measured interruption, or else one for the step's limit. */
function listInterruptions({ offsetSeconds = 0, maxSeconds, outages }: TimelineStep, { at }: Scale): InterruptionRow[] {
  const bar = (seconds: number, y: number, height: number, kind: string) => {
    const width = Math.max(3, roundToTenths(at(offsetSeconds + seconds) - at(offsetSeconds)))
    return svgRoundedBox(at(offsetSeconds), y + 4 + (barHeight - height) / 2, width, height, kind)
  }
  const bound = (y: number) => html`${maxSeconds === 0 ? null : bar(maxSeconds, y, barHeight, 'bound')}`
  if (outages.length === 0) return [{ note: maxSeconds === 0 ? 'nothing' : `up to ${maxSeconds} s`, bars: bound }]
  return outages.map(({ id, seconds, isFault }) => ({
    note: `${roundToTenths(seconds)} s ${id}`,
    bars: (y) => html`${bound(y)}${bar(seconds, y, innerHeight, isFault ? 'fault' : 'lost')}`,
  }))
}

function roundToTenths(value: number): number {
  return Math.round(value * 10) / 10
}
