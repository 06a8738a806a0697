/** An item of services/custom.yaml, with the content of its files by path. By default it is on n1, in the layer "access". */
export type CustomItem = { readonly files: Readonly<Record<string, string>>; readonly [key: string]: unknown }
export type CustomItems = Readonly<Record<string, CustomItem>>

/** An item that is deployed last, and fails. */
export const failingItem: CustomItem = {
  files: { '/etc/last': 'last\n' },
  layer: 'interfaces',
  check: [{ title: 'a check that always fails', run: ['false'] }],
}

/** The files of a lab that define the items. */
export function customItemSources(items: CustomItems): readonly { readonly path: string; readonly text: string }[] {
  const all = Object.entries(items)
  const service = all.map(([name, item]) => {
    const definition = { title: name, hosts: ['n1'], layer: 'access', ...item, files: Object.keys(item.files) }
    return `${name}: ${JSON.stringify(definition)}\n`
  })
  return [
    ...(all.length === 0 ? [] : [{ path: 'services/custom.yaml', text: service.join('') }]),
    ...all.flatMap(([, { files }]) =>
      Object.entries(files).map(([path, text]) => ({ path: `files/all${path}`, text })),
    ),
  ]
}
