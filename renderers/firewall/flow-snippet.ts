/** Writes suggested flows as YAML for services/firewall.yaml. */
import { serviceLabPath, type FlowSnippet, type SuggestedFlow } from '../renderer.ts'
import { chooseUnusedName } from '../shared/unused-name.ts'
import { forwardTitlePrefix } from './forwards/routes.ts'

/** Returns one line per flow. `listed` contains the flow names already in use. */
export function formatFirewallFlowsAsYaml(flows: readonly SuggestedFlow[], listed: readonly string[]): FlowSnippet {
  const entries = flows.map(({ name, from, to, protocol, ports }) => {
    const ranges = ports.map((port) => (typeof port === 'number' ? port : port.join('-'))).join(', ')
    return `${chooseUnusedName(name, listed)}: { from: ${yamlList(from)}, to: ${yamlList(to)}, ${protocol}: [${ranges}] }`
  })
  const { file } = serviceLabPath('firewall')
  const lines = entries.map((entry) => `  ${entry}`)
  const snippet = listed.some((title) => !title.startsWith(forwardTitlePrefix))
    ? { file, position: 'under "flows:"', lines }
    : { file, position: 'at the end', lines: ['flows:', ...lines] }
  return { snippet, oneLine: `flows: { ${entries.join(', ')} }` }
}

/** Quotes values that YAML would not parse as strings. */
function yamlList(values: readonly string[]): string {
  const isPlain = (value: string): boolean => /^(?!(?:true|false|null)$)[a-z][a-z0-9-]*$|^\d+(?:\.\d+){3}$/.test(value)
  return `[${values.map((value) => (isPlain(value) ? value : JSON.stringify(value))).join(', ')}]`
}
