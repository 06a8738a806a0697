import { servicePlace, type FlowSnippet, type SuggestedFlow } from '../renderer.ts'

/** The lines that add these flows to services/firewall.yaml, one line for each flow. `listed`: the names that are taken. */
export function flowSnippet(flows: readonly SuggestedFlow[], listed: readonly string[]): FlowSnippet {
  const entries = flows.map(({ name, from, to, protocol, ports }) => {
    const ranges = ports.map((port) => (typeof port === 'number' ? port : port.join('-'))).join(', ')
    return `${freeName(name, listed)}: { from: ${yamlList(from)}, to: ${yamlList(to)}, ${protocol}: [${ranges}] }`
  })
  const { file } = servicePlace('firewall')
  const lines = entries.map((entry) => `  ${entry}`)
  const snippet =
    listed.length > 0
      ? { file, position: 'under "flows:"', lines }
      : { file, position: 'at the end', lines: ['flows:', ...lines] }
  return { snippet, oneLine: `flows: { ${entries.join(', ')} }` }
}

function freeName(name: string, taken: readonly string[]): string {
  let candidate = name
  for (let number = 2; taken.includes(candidate); number += 1) candidate = `${name}-${number}`
  return candidate
}

/** Quotes what YAML would not read as text. */
function yamlList(words: readonly string[]): string {
  const isPlain = (word: string): boolean => /^(?!(?:true|false|null)$)[a-z][a-z0-9-]*$|^\d+(?:\.\d+){3}$/.test(word)
  return `[${words.map((word) => (isPlain(word) ? word : JSON.stringify(word))).join(', ')}]`
}
