import { OpenPoolsError } from '../../client/errors.ts'

/** Says why a step of a test network could not be taken. */
export class TestingError extends OpenPoolsError<'NOT_A_TEST_NODE' | 'BAD_ARGUMENT' | 'NOT_PAID'> {}
