/**
 * Gives each effect of a plan a line of its own, so that an intended difference can name it. The lines are sorted,
 * because an effect with another severity has another position.
 */

/** Returns any other output unchanged. */
export function putEffectsOnLines(label: string, text: string): string {
  if (/^plan(?: --base HEAD)?: stdout$/.test(label)) return splitTextPlan(text)
  return /^plan --json.*: stdout$/.test(label) && text.startsWith('{') ? splitJsonPlan(text) : text
}

/** A plan with effects starts with a paragraph that has the headline and their list. */
function splitTextPlan(text: string): string {
  const [summary = '', ...rest] = text.split('\n\n')
  if (!/^[A-Z]/.test(summary)) return text

  const [headline = '', ...effects] = summary.replaceAll(/\n(?: {4}| {2}(?![-!] ))/g, ' ').split('\n')
  const sentences = headline.split(/(?<=\.) (?=[A-Z])/).map((sentence) => `headline: ${sentence}`)
  return [...sentences.toSorted(), ...effects.toSorted(), rest.join('\n\n')].join('\n')
}

function splitJsonPlan(text: string): string {
  const { edits = [], effects = [], ...rest } = JSON.parse(text) as { edits?: object[]; effects?: { kind: string }[] }
  const lines = [
    ...edits.map((edit) => `edit: ${JSON.stringify(edit)}`),
    ...effects.map(({ kind, ...effect }) => `effect ${kind}: ${JSON.stringify(effect)}`),
  ]
  return [...lines.toSorted(), JSON.stringify(rest)].join('\n')
}
