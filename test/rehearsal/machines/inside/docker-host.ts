/** What Docker needs on a rehearsal host: a runtime that works there, and the test's registry as its mirror. */
import { mkdirSync, writeFileSync } from 'node:fs'

/** The deployer's address in the test's network namespace. */
export const registryAddress = '198.18.0.2'

/** The machine may create neither cgroups nor keyrings, so the containers run without them. */
export function configureDocker(root: string): void {
  const runtime = `#!/bin/sh
for word; do shift; set -- "$@" "$word"; [ "$word" != create ] || set -- "$@" --no-new-keyring; done
exec crun --cgroup-manager=disabled "$@"\n`
  const config = {
    runtimes: { plain: { path: '/usr/local/bin/runtime' } },
    'default-runtime': 'plain',
    'exec-opts': ['native.cgroupdriver=cgroupfs'],
    'registry-mirrors': [`http://${registryAddress}:5000`],
  }

  mkdirSync(`${root}/etc/docker`, { recursive: true })
  writeFileSync(`${root}/usr/local/bin/runtime`, runtime, { mode: 0o755 })
  writeFileSync(`${root}/etc/docker/daemon.json`, JSON.stringify(config))
}
