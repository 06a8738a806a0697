/** This version takes over a lab from 0.2.0. */
import { createTakeoverSuite } from './takeover/takeover-suite.ts'

const test = createTakeoverSuite('054aba69', { hasMoreGuests: true })

test.run()
