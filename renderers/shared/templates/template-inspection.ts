/** Static analysis of a template: the variables that it needs, and any forbidden syntax. */

/** A node of the nunjucks syntax tree. Line numbers are 0-based. */
export interface TemplateAstNode {
  readonly typename: string
  readonly lineno: number
  readonly fields: readonly string[]
  readonly children?: readonly TemplateAstNode[]
  readonly [field: string]: unknown
}

export interface TemplateVariableUsage {
  /** The variables that the caller must supply, each with the line of its first use. */
  readonly free: readonly { readonly name: string; readonly line: number }[]
  /** Maps each member and filter name to the lines that use it. */
  readonly members: ReadonlyMap<string, readonly number[]>
  readonly faults: readonly { readonly line: number; readonly problem: string }[]
}

/** `filters` maps each allowed filter to its maximum number of arguments. */
export function analyzeTemplateAst(
  root: TemplateAstNode,
  filters: Readonly<Record<string, number>>,
): TemplateVariableUsage {
  const free = new Map<string, number>()
  const members = new Map<string, number[]>()
  const faults: { line: number; problem: string }[] = []

  function visit(node: unknown, scope: Set<string>): void {
    if (Array.isArray(node)) node.forEach((child) => visit(child, scope))
    if (!isNode(node)) return
    const line = node.lineno + 1
    const rule = rules[node.typename]
    if (rule === undefined) faults.push({ line, problem: forbiddenNodeMessage(node.typename) })
    else rule(node, line, scope)
  }

  function visitChildren(node: TemplateAstNode, _line: number, scope: Set<string>): void {
    visit(node.children, scope)
    for (const field of node.fields) if (field !== 'children') visit(node[field], scope)
  }

  /** Variables set in a branch or loop stay local, because the block may not run. */
  function visitInNewScope(node: unknown, scope: Set<string>, extraNames: readonly string[] = []): void {
    visit(node, new Set([...scope, ...extraNames]))
  }

  function recordMember(name: string, line: number): void {
    members.set(name, [...(members.get(name) ?? []), line])
  }

  function callFilter(node: TemplateAstNode, line: number, scope: Set<string>): void {
    const name = String((node['name'] as TemplateAstNode)['value'])
    const args = (node['args'] as TemplateAstNode).children ?? []
    const maxArgs = Object.hasOwn(filters, name) ? filters[name] : undefined
    if (maxArgs === undefined) {
      faults.push({ line, problem: `there is no filter "${name}"; available: ${Object.keys(filters).join(', ')}` })
    } else if (args.length > maxArgs + 1) {
      faults.push({ line, problem: `the filter "${name}" takes at most ${maxArgs} arguments` })
    }
    recordMember(name, line)
    visit(args, scope)
  }

  const rules: Readonly<Record<string, (node: TemplateAstNode, line: number, scope: Set<string>) => void>> = {
    ...Object.fromEntries(allowedNodeTypes.map((name) => [name, visitChildren])),
    Literal: () => {},
    TemplateData: () => {},
    Symbol: (node, line, scope) => {
      const name = String(node['value'])
      if (!scope.has(name) && !free.has(name)) free.set(name, line)
    },
    LookupVal: (node, line, scope) => {
      const member = node['val'] as TemplateAstNode
      if (member.typename === 'Literal') recordMember(String(member['value']), line)
      visit([node['target'], member], scope)
    },
    Filter: callFilter,
    Is: (_node, line) => faults.push({ line, problem: 'tests ("is …") cannot be used; compare with == none instead' }),
    If: (node, _line, scope) => {
      visit(node['cond'], scope)
      visitInNewScope(node['body'], scope)
      visitInNewScope(node['else_'], scope)
    },
    For: (node, _line, scope) => {
      visit(node['arr'], scope)
      const name = node['name'] as TemplateAstNode
      const names = (name.children ?? [name]).map((variable) => String(variable['value']))
      visitInNewScope(node['body'], scope, [...names, 'loop'])
      visitInNewScope(node['else_'], scope)
    },
    Set: (node, line, scope) => {
      if (node['value'] === null || node['value'] === undefined) {
        faults.push({ line, problem: 'the block form of "set" cannot be used; write {% set name = value %}' })
        return
      }
      visit(node['value'], scope)
      for (const target of node['targets'] as readonly TemplateAstNode[]) scope.add(String(target['value']))
    },
  }

  visit(root, new Set())
  return { free: [...free].map(([name, line]) => ({ name, line })), members, faults }
}

/** Node types that are always allowed. Only their children are checked. */
const allowedNodeTypes = [
  'Root',
  'NodeList',
  'Output',
  'Group',
  'Array',
  'InlineIf',
  'And',
  'Or',
  'Not',
  'In',
  'Compare',
  'CompareOperand',
]

function forbiddenNodeMessage(kind: string): string {
  if (kind === 'Concat' || kind === 'Add') return '"~" and "+" cannot be used; put two {{ }} side by side instead'
  if (['Sub', 'Mul', 'Div', 'FloorDiv', 'Mod', 'Pow', 'Neg', 'Pos'].includes(kind))
    return 'arithmetic cannot be used in a template'
  if (kind === 'FunCall') return 'function calls cannot be used in a template'
  return `"${kind}" cannot be used in a template; only {{ }}, if, for, set and a few filters are supported`
}

/**
 * Serializes a syntax tree without its positions, its literal text and each plain `{{ secrets.NAME }}`. nunjucks compiles
 * both of those to escaped strings, so they cannot run anything.
 */
export function serializeTemplateCode(root: TemplateAstNode): string {
  return JSON.stringify(root, (_key, value: unknown) => {
    if (value instanceof RegExp) return { pattern: String(value) }
    if (Array.isArray(value)) return value.filter((child) => !printsOnlyText(child))
    return isNode(value) ? { ...value, type: value.typename, lineno: undefined, colno: undefined } : value
  })
}

function printsOnlyText(node: unknown): boolean {
  if (!isNode(node) || node.typename !== 'Output') return false
  return node.children!.every((child) => child.typename === 'TemplateData' || isSecretLookup(child))
}

function isSecretLookup({ typename, target, val: member }: TemplateAstNode): boolean {
  if (typename !== 'LookupVal' || !isNode(target) || !isNode(member)) return false
  const isName = member.typename === 'Literal' && typeof member['value'] === 'string'
  return isName && target.typename === 'Symbol' && target['value'] === 'secrets'
}

function isNode(value: unknown): value is TemplateAstNode {
  return typeof value === 'object' && value !== null && typeof (value as TemplateAstNode).typename === 'string'
}
