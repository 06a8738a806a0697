/**
 * Builders for a small lab and a renderer that cover everything a bundle can contain. Used by the tests in this folder.
 */
import type { ManagedFile, Host, Lab, Part, Renderer, FileContent } from '../../renderers/renderer.ts'

export function sampleHost(name: string, overrides: Partial<Host> = {}): Host {
  const addresses = {
    public: sampleAttachment('public', `198.51.100.${name.length}`),
    inner: sampleAttachment('inner', `10.0.0.${name.length}`),
  }
  return { name, kind: 'node', title: name, platform: 'debian', id: 1, tags: [], addresses, guest: null, ...overrides }
}

export function sampleGuest(name: string, node: string): Host {
  const addresses = { inner: sampleAttachment('inner', '10.0.0.99') }
  return sampleHost(name, { kind: 'guest', id: null, addresses, guest: { type: 'lxc', vmid: 100, node } })
}

export function sampleAttachment(network: string, ip: string): Host['addresses'][string] {
  return { network, addresses: [{ ip, prefix: 24, family: 4 }], gateways: [], port: null, line: null }
}

export function sampleLab(hosts: readonly Host[], overrides: Partial<Lab> = {}): Lab {
  return {
    name: 'sample',
    domain: null,
    management: { user: 'root', port: 22, network: 'public' },
    networks: {},
    hosts: Object.fromEntries(hosts.map((one) => [one.name, one])),
    services: { toy: {} },
    files: {},
    ...overrides,
  }
}

export function sampleFile(
  path: string,
  text: FileContent = ['text\n'],
  overrides: Partial<ManagedFile> = {},
): ManagedFile {
  const onChange = { acts: [], interrupts: [], maxSeconds: 0 }
  return { path, mode: '0644', owner: 'root:root', store: 'disk', text, from: [], onChange, ...overrides }
}

export function samplePart(id: string, files: readonly ManagedFile[], overrides: Partial<Part> = {}): Part {
  const onRemove = { acts: [{ unit: 'toy.service', do: 'stop' as const }], interrupts: [], maxSeconds: 1 }
  const needs = { packages: {}, directories: [] }
  return { id, layer: 1, reach: 'host', files, onRemove, needs, check: [], probe: [], ...overrides }
}

/** A renderer for the service "toy" that renders `parts` on every host. */
export function toyRenderer(parts: (host: string) => readonly Part[], overrides: Partial<Renderer> = {}): Renderer {
  return {
    service: 'toy',
    version: 1,
    schema: {},
    problems: () => [],
    settings: (given) => Object.fromEntries(Object.keys(given.hosts).map((name) => [name, { name }])),
    parts,
    groups: () => [],
    transition: () => ({ kind: 'rolling' }),
    ...overrides,
  }
}
