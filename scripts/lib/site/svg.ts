/**
 * SVG primitives for the diagrams, in the page's colours. All positions are computed here, so that the same lab gives
 * identical output.
 */
import { html, type Markup, type HtmlValue } from './markup.ts'

export interface SvgDrawing {
  readonly width: number
  readonly height: number
  readonly content: HtmlValue
}

/** The width of the page's content. A wider diagram scrolls. */
export const maxUnscrolledDiagramWidthPx = 1136

/** The width of the page's content on a small phone. On a larger phone, the diagram is scaled up. */
export const phoneDiagramWidthPx = 328

/** Accessible text for screen readers. */
export interface SvgLabels {
  /** A one-word ID, unique on the page. */
  readonly name: string
  readonly title: string
  readonly description: string
  /** The diagram has no links and its content also appears elsewhere on the page, so screen readers skip its text. */
  readonly isPicture?: true
}

/** Includes both drawings of a diagram. The page's style shows the one that suits the screen. */
export function responsiveDiagram(labels: SvgLabels, wide: SvgDrawing, phone: SvgDrawing): Markup {
  return html`<div class="scroll wide">${svgElement(labels, wide)}</div>
    <div class="phone">${svgElement({ ...labels, name: `${labels.name}-phone` }, phone)}</div>`
}

function svgElement(
  { name, title, description, isPicture }: SvgLabels,
  { width, height, content }: SvgDrawing,
): Markup {
  return html`<svg
    class="diagram"
    xmlns="http://www.w3.org/2000/svg"
    width="${width}"
    height="${height}"
    viewBox="0 0 ${width} ${height}"
    role="${isPicture === true ? 'img' : 'group'}"
    aria-labelledby="${name}-title"
    aria-describedby="${name}-description"
  >
    <title id="${name}-title">${title}</title>
    <desc id="${name}-description">${description}</desc>
    ${content}
  </svg>`
}

/** Width of digits and lowercase letters in DejaVu Sans, the widest font that the page may use. */
const characterWidthPx = { plain: 7.8, name: 9.5, small: 7.2, address: 7 } as const

export type DiagramFont = keyof typeof characterWidthPx

/** Errs on the high side. */
export function textWidthPx(text: string, font: DiagramFont): number {
  return Math.ceil(Array.from(text).length * characterWidthPx[font])
}

/** Draws one line of text. Text wider than `maxWidth` is truncated, and shown in full as a tooltip. */
export function svgText(x: number, y: number, text: string, font: DiagramFont, maxWidth = Infinity): Markup {
  const characters = Array.from(text)
  const maxChars = Math.max(1, Math.floor(maxWidth / characterWidthPx[font]))
  if (characters.length <= maxChars) return html`<text x="${x}" y="${y}" class="${font}">${text}</text>`
  const truncated = `${characters.slice(0, maxChars - 1).join('')}…`
  return html`<text x="${x}" y="${y}" class="${font}">
    <title>${text}</title>
    ${truncated}
  </text>`
}

/** Draws a short text that ends at `x`. */
export function svgTextRightAligned(x: number, y: number, text: string, font: DiagramFont): Markup {
  return html`<text x="${x}" y="${y}" class="${font}" text-anchor="end">${text}</text>`
}

export function svgLine(x1: number, y1: number, x2: number, y2: number, kind: string): Markup {
  return html`<line x1="${x1}" y1="${y1}" x2="${x2}" y2="${y2}" class="${kind}" />`
}

export function svgRoundedBox(x: number, y: number, width: number, height: number, kind: string): Markup {
  return html`<rect
    x="${x}"
    y="${y}"
    width="${width}"
    height="${height}"
    rx="${Math.min(6, height / 2)}"
    class="${kind}"
  />`
}
