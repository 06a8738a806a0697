import { createTakeoverSuite } from './harness/takeover-suite.ts'

const test = createTakeoverSuite('last', { marksBeforeInstalling: false, rehearsesIn: 'rehearsal' })

test.run()
