/** The lines follow the format strings in the programs' sources. download-image.test.ts reads the real wget. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { describeJobProgress } from '../../scripts/lib/hosts/wait-for-job.ts'

const dots = '........ ........ ........ ........'
const time = '2026-12-30 04:00:01'

// prettier-ignore
const logs: readonly (readonly [log: string, progress: string | null])[] = [
  ['transferred 0.00 B of 3.0 GiB (0.00%)\ntransferred 1.0 GiB of 3.0 GiB (33.41%)\n', '33%, 1.0 GiB of 3.0 GiB'],
  ['transferred 2.9 GiB of 3.0 GiB (99.10%) transferred 3.0 GiB of 3.0 GiB (100.00%) generating cloud-init ISO ', null],
  ['mirror-scsi0: transferred 1023.0 MiB of 32.0 GiB (3.12%) in 10s\n', '3%, 1023.0 MiB of 32.0 GiB'],
  [`${time} migration active, transferred 1.1 GiB of 4.0 GiB VM-state, 110.2 MiB/s\n${time} xbzrle: send updates to 9 pages\n`, '1.1 GiB of 4.0 GiB of memory'],
  ['INFO:   7% (2.3 GiB of 32.0 GiB) in 12s, read: 196.0 MiB/s, write: 180.1 MiB/s\n', '7%, 2.3 GiB of 32.0 GiB'],
  ['progress 43% (read 1385168896 bytes, duration 12 sec)\n', '43%, 1.3 GiB'],
  ['1048576 bytes (1.0 MB, 1.0 MiB) copied, 1 s, 1.0 MB/s\r209715200 bytes (210 MB, 200 MiB) copied, 2 s, 105 MB/s', '200 MiB'],
  [`${time} 04:00:01   1.23G   rpool/data/subvol-110-disk-0@__migration__\n`, '1.23 GiB'],
  [`     0K ${dots} 26% 10.5M 9s\n 32768K ${dots} 52% 11.0M 5s\n`, '52%, 64 MiB downloaded'],
  [` 32768K ${dots} 52% 11.0M 5s  65536K ........ .. `, '52%, 74 MiB downloaded'],
  [`     0K ${dots} 10.5M\n 32768K ...`, '35 MiB downloaded'],
  [` 65536K ${dots} 78% 11.0M 2s\n 98304K ........ ........ ........ ..    100% 11.1M=11s\n\n`, null],
  ['transferred 1.0 GiB of 3.0 GiB (33.41%)\none\ntwo\nthree\n', null],
  ['transferred hunter2 of \u001B[2J (5%)\n', null],
  ['', null],
]

for (const [log, progress] of logs)
  test(`the log ${JSON.stringify(log.slice(0, 60))} is shown as ${progress ?? 'no progress'}`, () =>
    assert.is(describeJobProgress(log), progress))

test.run()
