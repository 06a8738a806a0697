/** Runs remote-viewer, the SPICE client that Proxmox VE recommends, on a screen in a file. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export interface SpiceViewer {
  /** Whether the screen has some lines in the grey of VGA's text mode, which the viewer's own window does not use. */
  showsText(): boolean
  close(): Promise<void>
}

const [width, height] = [800, 600]
const vgaGrey = 0xa8a8a8

/** `settings` are the lines of a .vv file. */
export async function startSpiceViewer(folder: string, settings: object): Promise<SpiceViewer> {
  const file = join(folder, 'console.vv')
  const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`)
  writeFileSync(file, `[virt-viewer]\n${lines.join('')}`)

  const options = ['-displayfd', '1', '-fbdir', folder, '-screen', '0', `${width}x${height}x24`]
  const screen = spawn('Xvfb', options, { stdio: ['ignore', 'pipe', 'inherit'] })
  const [display] = await once(screen.stdout, 'data')
  const env = { PATH: process.env['PATH'], HOME: folder, DISPLAY: `:${String(display).trim()}`, NO_AT_BRIDGE: '1' }
  const viewer = spawn('remote-viewer', [file], { env, stdio: ['ignore', 'inherit', 'inherit'] })
  const exits = [viewer, screen].map((child) => once(child, 'exit'))

  return {
    showsText() {
      // The file ends with the pixels, each as blue, green, red and an unused byte.
      const pixels = readFileSync(join(folder, 'Xvfb_screen0')).subarray(-width * height * 4)
      let count = 0
      for (let at = 0; at < pixels.length; at += 4) if (pixels.readUIntLE(at, 3) === vgaGrey) count += 1
      return count > 1000
    },
    async close() {
      for (const child of [viewer, screen]) child.kill()
      await Promise.all(exits)
    },
  }
}
