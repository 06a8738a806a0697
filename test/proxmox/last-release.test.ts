import { lastRelease } from '../release/intended-differences.ts'
import { createTakeoverSuite } from './takeover/takeover-suite.ts'

const test = createTakeoverSuite(lastRelease, { hasMoreGuests: true })

test.run()
